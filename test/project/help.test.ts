import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";

const COMMANDS = {
  rehearse: "rehearsal/rehearse.ts",
  tools: "rehearsal/tools/cli.ts",
  cluster: "rehearsal/cluster/cli.ts",
  bench: "rehearsal/bench/bench.ts",
  faults: "test/faults/cli.ts",
};

describe("--help", () => {
  for (const name of ["init", "status", "stage", "unseal", "restart", "repair", "snapshot", "report"])
    it(`of npm run ${name} prints the usage, and exits with 0`, () => {
      const words = [join(PROJECT_ROOT, "package/cli.cjs"), name, "--help"];
      const { status, stdout, stderr } = spawnSync(process.execPath, words, { encoding: "utf8" });
      assert.equal(status, 0, stderr);
      assert.match(stdout, new RegExp(`npm run ${name}`));
    });

  for (const [name, script] of Object.entries(COMMANDS))
    it(`of npm run ${name} prints the usage, and exits with 0`, () => {
      const words = [script, "--help"];
      const { status, stdout, stderr } = spawnSync(process.execPath, words, {
        cwd: PROJECT_ROOT,
        encoding: "utf8",
      });
      assert.equal(status, 0, stderr);
      assert.match(stdout, new RegExp(`npm run ${name}`));
    });
});
