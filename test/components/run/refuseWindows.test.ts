import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { PROJECT_ROOT } from "../../../components/config/projectRoot.ts";

const AS_WINDOWS = 'data:text/javascript,Object.defineProperty(process, "platform", { value: "win32" })';

describe("the program on native Windows", () => {
  for (const command of [
    "package/cli.cjs init --help",
    "components/cli/launch.cjs status --help",
    "components/steps/launch.mjs stop",
    "program.cjs",
    "rehearsal/setup.mjs",
  ])
    it(`refuses to run, and recommends WSL 2, when it is started as ${command}`, () => {
      const args = ["--import", AS_WINDOWS, ...command.split(" ")];
      const { status, stdout, stderr } = spawnSync(process.execPath, args, {
        cwd: PROJECT_ROOT,
        encoding: "utf8",
      });
      assert.deepEqual([status, stdout], [1, ""]);
      assert.match(stderr, /^.* does not run on native Windows.*\nRun it in WSL 2 .*\n$/);
    });
});
