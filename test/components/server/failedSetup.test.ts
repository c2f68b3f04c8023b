import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { commandsOf } from "../../../components/config/remedy.ts";
import { adviseOnSetups, failedSetupIn } from "../../../components/server/failedSetup.ts";
import { OPENBAO_2_7 } from "../../support/fixtures/openBao27.ts";
import * as logs from "../../support/fixtures/setupLogs.ts";
import { tempFolder } from "../../support/tempFolder.ts";

const adviceFor = (log: string) => adviseOnSetups(new Map([["openbao-1", failedSetupIn(log)!]]))!;

describe("the search for a failed post-unseal setup in a log", () => {
  for (const [format, log] of Object.entries({
    "OpenBao 2.4.0": logs.auditFailure(undefined, "2.4.0"),
    "OpenBao 2.6.2": logs.auditFailure(),
    "a server that logs JSON": logs.AUDIT_FAILURE_IN_JSON,
  }))
    it(`finds the error and the folder of an audit device in the log format of ${format}`, () => {
      const { lines, auditFolders } = failedSetupIn(log)!;
      assert.deepEqual(auditFolders, ["/openbao/trail"]);
      assert.match(lines.join("\n"), /^.*unable to open.*\n.*failed to setup audit table.*$/);
    });

  for (const [condition, log] of Object.entries({
    "a later setup is complete": logs.auditFailure() + logs.ELECTED + logs.STARTING + logs.COMPLETE,
    "the first setup is still running": logs.ELECTED + logs.STARTING + logs.MISSING_PLUGIN,
    "the setup was cancelled because the leadership was lost":
      logs.STARTING + logs.failedWith("context canceled"),
    "only the setup of a standby has failed": logs
      .auditFailure()
      .replace("core: post-unseal setup f", "core: read-only post-unseal setup f"),
  }))
    it(`finds nothing if ${condition}`, () => assert.equal(failedSetupIn(log), undefined));

  it("still finds the failure if only the setup of a standby has completed since", () => {
    for (const asStandby of [logs.AS_STANDBY, logs.AS_STANDBY_2_7])
      assert.ok(failedSetupIn(logs.auditFailure() + asStandby + logs.STARTING + logs.COMPLETE), asStandby);
  });

  it("reports a failure that has nothing to do with audit devices, and does not blame a missing plugin for it", () => {
    const advice = adviceFor(
      logs.STARTING + logs.MISSING_PLUGIN + logs.failedWith("failed to setup auth table"),
    );
    assert.equal(advice.cause, "openbao-1 cannot become active, because the post-unseal setup fails");
    assert.match(advice.evidence.join("\n"), /^.*failed to setup auth table"$/);
  });

  it("shows no token, and offers no command for a path that contains a token", () => {
    const token = `s.${"aB3".repeat(8)}`;
    const advice = JSON.stringify(adviceFor(logs.auditFailure(`/logs/${token}/audit.log`)));
    assert.ok(!advice.includes(token) && !advice.includes("mkdir"), advice);
  });
});

describe("the command that creates an audit device's folder", () => {
  it("treats the path as text, and repairs a folder that OpenBao has created with mode 0600", () => {
    const base = tempFolder("audit-folder");
    const folder = join(base, "trail", "a b $(touch x) '*");
    mkdirSync(join(base, "trail"), { mode: 0o600 });
    const [command] = commandsOf(adviceFor(logs.auditFailure(join(folder, "audit.log"))).remedy);
    assert.ok(command?.tool === "kubectl");
    const [program, ...args] = command.args.slice(command.args.indexOf("--") + 1);
    execFileSync(program!, args, { cwd: base });
    assert.deepEqual([statSync(folder).isDirectory(), existsSync(join(base, "x"))], [true, false]);
  });
});

describe("the advice on a failed setup after a downgrade from OpenBao 2.7", () => {
  it("names the downgrade, and links no section on audit devices", () => {
    const { cause, remedy } = adviceFor(OPENBAO_2_7.downgradedRaftLog);
    assert.match(cause, /openbao-1 cannot become active, because OpenBao was downgraded/);
    assert.doesNotMatch(JSON.stringify(remedy), /troubleshooting/);
  });
});
