import assert from "node:assert/strict";
import { parseOptions } from "../../../rehearsal/options/parseOptions.ts";
import { binariesFor, usesKind } from "../../../rehearsal/scenarios/machine.ts";
import { clientBinaries } from "../../../rehearsal/tools/tools.ts";

const optionsOf = (words: string) => parseOptions(words.split(" ").filter(Boolean));

describe("the cluster that a rehearsal uses", () => {
  const laptop = { hasKind: true, canBuild: false, hasBuilt: false };
  const root = { hasKind: true, canBuild: true, hasBuilt: false };

  for (const [what, words, machine, expected] of [
    ["kind on a laptop that cannot build a cluster", "", laptop, true],
    [
      "kind even on a laptop without kind, so that the check of the prerequisites reports kind as missing",
      "",
      { ...laptop, hasKind: false },
      true,
    ],
    [
      "kind even for root, who could build a cluster, and with another OpenBao version",
      "--openbao 2.6.2",
      root,
      true,
    ],
    ["the self-built cluster for root, if kind is not installed", "", { ...root, hasKind: false }, false],
    ["the self-built cluster if that is already running", "", { ...root, hasBuilt: true }, false],
    ["the self-built cluster if an option such as --flux needs it", "--flux", root, false],
    ["the self-built cluster if the user gives their own OpenBao binary", "--openbao ./bao", root, false],
    ["the cluster that --context names", "--context mine", laptop, false],
  ] as const)
    it(`is ${what}`, () =>
      assert.equal(
        usesKind(optionsOf(words), () => undefined, machine),
        expected,
      ));

  for (const words of [
    "--cleanup",
    "--flux",
    "--lost --carry restore-file",
    "--elsewhere",
    "--around",
    "--round-trip 100",
    "--openbao ./bao",
    "--made-by ./bao --history upgraded",
  ])
    it(`is the self-built one with ${words}, a message says why kind does not work, and a machine that cannot build one refuses`, () => {
      const reason = new RegExp(`${words.split(" ")[0]} does not work with kind: it `);
      assert.throws(
        () => usesKind(optionsOf(words), assert.fail, laptop),
        ({ message }: Error) => reason.test(message) && !/\bGo\b/.test(message),
      );
      const lines: string[] = [];
      const onKind = usesKind(optionsOf(words), (line) => lines.push(line), root);
      assert.equal(onKind, false);
      assert.match(lines.join(), reason);
    });

  it("needs gpg beside the client tools with --harden shares, so that the check of the prerequisites lists it", () => {
    const options = parseOptions(["--context", "mine", "--harden", "shares:5/3"]);
    assert.deepEqual(binariesFor(options, []), [...clientBinaries, "gpg"]);
  });

  it("needs only the client tools if it is given with --context", () => {
    assert.deepEqual(binariesFor(parseOptions(["--context", "mine"]), []), clientBinaries);
  });
});
