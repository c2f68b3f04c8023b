import assert from "node:assert/strict";
import { clusterRefusal } from "./clusterNeeds.ts";

describe("the check of the machine before the tests that need a cluster", () => {
  const refusal = (machine: object) =>
    clusterRefusal({ platform: "linux", isRoot: true, ...machine }, ["--only", "manual"]);

  it("accepts root on a machine that has or can build the tools", () => assert.equal(refusal({}), undefined));

  it("names all that is missing at once, and repeats the user's command with sudo", () => {
    const text = refusal({ isRoot: false, go: "Go was not found on PATH" })!;
    assert.match(text, /^- Go was not found on PATH\. Install it/m);
    assert.match(text, /^ {4}sudo env "PATH=\$PATH" npm test -- --only manual$/m);
    assert.match(text, /\n {4}npm test$/);
  });

  for (const [system, machine] of [
    ["macOS", { platform: "darwin", isRoot: false }],
    ["a Linux other than Debian", { debian: "this system is not Debian" }],
  ] as const)
    it(`advises a virtual machine with Debian, and neither sudo nor another cluster, on ${system}`, () => {
      assert.match(refusal(machine)!, /virtual machine with Debian/);
      assert.doesNotMatch(refusal(machine)!, /sudo|kind|--context/);
    });
});
