import assert from "node:assert/strict";
import { JobScript } from "../../support/jobScripts/jobScript.ts";
import { needs } from "../../support/needs.ts";

const FILES = { "config-0.hcl": "", "dry-start.json": "{}" };

needs("Linux").describe("tryConfig.sh", () => {
  it("finds the error between log lines, which OpenBao 2.6 prints first and 2.4 last", () => {
    const log = `echo '2026-01-01T00:00:00.000Z [INFO] proxy environment: http_proxy=""'`;
    const run = new JobScript("configTrial.sh").run(`${log}; echo 'Error: no file.'; ${log}; exit 1`, FILES);
    assert.deepEqual([run.code, run.result["said"]], [25, "Error: no file"]);
  });

  it("does not blame the config if OpenBao is killed", () => {
    assert.equal(new JobScript("configTrial.sh").run("exit 137", FILES).result["why"], "killed");
  });
});
