import assert from "node:assert/strict";
import { reportLine } from "../../../components/text/text.ts";
import { own } from "../../../components/config/commands.ts";
import { findingLines } from "../../../components/gate/findingLines.ts";
import { failureCauses } from "../../../rehearsal/pulumi/failureCause.ts";

const ADVICE = "\n\nNext:\n  npm run stage -- dev replicas\n  npm run rollback -- dev\n";

describe("the cause that a rehearsal reports for a failed stage", () => {
  it("is the failed step's reason, given once, however much output follows", () => {
    const line = { step: "follower-1", result: "failed", why: 'waited 120 s for "openbao-1"\nto join' };
    const done = '{"step":"passed","result":"done","observed":{"why":"no evidence"}}';
    const output = `${reportLine(line)}\nerror: exit status 11\n${reportLine(line)}\n${done}\n${"PASS\n".repeat(5000)}`;
    assert.deepEqual(failureCauses(output + ADVICE), [
      'Step follower-1 failed: waited 120 s for "openbao-1" to join',
    ]);
  });

  it("is each blocking finding of the gate, without its remedy", () => {
    const report = [
      "Fix these first:",
      "- node-count: found 1 node that can take",
      "  a server",
      "    Expected: 3 nodes",
      "    If you ignore it: no quorum",
      "    To fix it: npm run stage -- dev network",
      "      - a: b",
      "- storage-class: none",
      "    To fix it: pulumi config set --stack dev",
      "",
      "Warnings, which stop nothing:",
      "- other: x",
    ];
    assert.deepEqual(failureCauses(report.map((line) => `    ${line}`).join("\n") + ADVICE), [
      "The gate found: node-count: found 1 node that can take a server. Expected: 3 nodes",
      "The gate found: storage-class: none",
    ]);
  });

  it("is the gate's diagnosis of an unhealthy server, with its evidence", () => {
    const unhealthy = {
      state: "crashing",
      served: false,
      cause: "openbao-0 crashes at each start",
      evidence: ["Its log ends with: no space left on device."],
      remedy: ["Go back:", own("rollback")],
    } as const;
    const lines = findingLines({ rows: [], config: [], waivers: [], unhealthy }, { columns: 40 });
    assert.deepEqual(failureCauses(lines.join("\n")), [
      "The gate found: server: openbao-0 crashes at each start. Its log ends with: no space left on device.",
    ]);
  });

  it("is Pulumi's own error if no step or check failed, and never the advice on what to run next", () => {
    const output = "  error: no resource plugin 'command' found\n  error: update failed\n  1 errored";
    assert.deepEqual(failureCauses(output + ADVICE), ["error: no resource plugin 'command' found"]);
    assert.deepEqual(failureCauses(ADVICE), []);
  });
});
