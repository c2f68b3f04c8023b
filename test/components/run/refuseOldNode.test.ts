import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../../components/config/projectRoot.ts";

/** Runs Node with a command line, and makes it report another version. */
function runAs(version: string, command: string) {
  const pretend = `data:text/javascript,Object.defineProperty(process.versions, "node", { value: "${version}" })`;
  const args = ["--import", pretend, ...command.split(" ")];
  return spawnSync(process.execPath, args, { cwd: PROJECT_ROOT, encoding: "utf8" });
}

describe("the check of Node's version", () => {
  const { engines } = JSON.parse(readFileSync(join(PROJECT_ROOT, "package.json"), "utf8")) as {
    engines: { node: string };
  };
  const oldest = Number(engines.node.replace(">=", ""));

  for (const command of [
    "package/cli.cjs init --help",
    "package/cli.cjs rehearse --help",
    "package/index.cjs",
    "components/cli/launch.cjs status --help",
    "components/steps/launch.mjs stop",
    "program.cjs",
    "rehearsal/setup.mjs",
  ])
    it(`refuses a Node that is older than package.json allows, and names both versions, for ${command}`, () => {
      const { status, stdout, stderr } = runAs(`${oldest - 1}.9.0`, command);
      assert.deepEqual([status, stdout], [1, ""]);
      assert.match(
        stderr,
        new RegExp(`needs Node ${oldest} or newer, but .* is Node ${oldest - 1}\\.9\\.0\\.`),
      );
      assert.match(stderr, /^.*Nothing was changed\.\nInstall a newer Node .*\n$/);
    });

  it("accepts the oldest Node that package.json allows", () => {
    assert.equal(runAs(`${oldest}.0.0`, "components/cli/launch.cjs status --help").status, 0);
  });
});
