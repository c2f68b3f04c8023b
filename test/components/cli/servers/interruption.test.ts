import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { PROJECT_ROOT } from "../../../../components/config/projectRoot.ts";
import { EXIT } from "../../../../components/steps/runStep.ts";
import { INTERRUPTED } from "../../../../components/cli/terminal.ts";

describe("a command that is interrupted", () => {
  for (const [cause, event, trigger, code] of [
    ["a hang-up", "SIGHUP", "process.kill(process.pid, event)", 129],
    ["Ctrl-C", "SIGINT", "process.kill(process.pid, event)", INTERRUPTED],
    [
      "a failed write to standard error",
      "uncaughtException",
      'process.stderr.emit("error", new Error("ENOSPC"))',
      EXIT.unexpected,
    ],
  ] as const)
    it(`finishes its clean-up after ${cause}, even if that happens twice`, () => {
      const script = `
        const event = "${event}";
        setInterval(() => undefined, 1000);
        const interrupt = () => new Promise((done) => (process.once(event, done), setImmediate(() => ${trigger})));
        require("./components/cli/servers/interruption.ts").withSignals(() => undefined, async (signal) => {
          await interrupt();
          await interrupt();
          require("node:fs").writeSync(1, "aborted: " + signal.aborted);
          return 0;
        });`;
      const args = ["-e", script];
      const options = {
        cwd: PROJECT_ROOT,
        encoding: "utf8",
        timeout: 120_000,
        killSignal: "SIGKILL",
      } as const;
      const { status, stdout, stderr } = spawnSync(process.execPath, args, options);
      assert.deepEqual([status, stdout], [code, "aborted: true"], stderr);
    }).timeout(130_000);
});
