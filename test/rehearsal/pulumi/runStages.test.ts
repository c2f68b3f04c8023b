import assert from "node:assert/strict";
import { STAGE_EXIT } from "../../../components/cli/stage/stageRun.ts";
import { runStages, runStageWithRetries } from "../../../rehearsal/pulumi/runStages.ts";
import type { PulumiStack } from "../../../rehearsal/pulumi/pulumiStack.ts";
import { evidence } from "../../support/fixtures/evidenceBuilder.ts";
import { StepFixture } from "../../support/fixtures/stepContext.ts";

describe("a rehearsal that kills a Pulumi run in each stage and includes a Git review", () => {
  it("has its branch reviewed before the run of stage land is killed, so that step resume has begun by then", async () => {
    const calls: string[] = [];
    const ended = { code: 0, output: "", seconds: 0 };
    let stage = "";
    const note = (call: string) => {
      if (stage === "land") calls.push(call);
    };
    const stack = {
      select: (name: string) => Promise.resolve(void (stage = name)),
      stage: () => (note("stage"), Promise.resolve([ended, ended])),
      outputs: () => Promise.resolve({ evidence: evidence("2026-11-24T10:00:00Z") }),
      up: () => (note("up"), Promise.resolve(ended)),
      startUp: () => (note("killed up"), { child: { exitCode: 0 }, done: Promise.resolve(ended) }),
      cancel: () => Promise.resolve(),
    } as unknown as PulumiStack;
    await runStages(
      stack,
      new StepFixture("stop").kube,
      { kill: true, rollback: undefined, method: "migrate" },
      () => undefined,
      () => Promise.resolve(note("reviewed")),
    );
    assert.deepEqual(calls, ["up", "reviewed", "killed up", "stage"]);
  });
});

describe("a rehearsal's stage that the gate has stopped", () => {
  const SILENT =
    "- not read: the token's capabilities: no answer\n  within 30000 ms\n    1 check could not run: token-rights";
  async function tries(findings: string, warnings = "") {
    let count = 0;
    const output = `Fix these first:\n${findings}\n\nWarnings, which stop nothing:\n${warnings}\n\n`;
    const stage = async () => (count++, [{ code: STAGE_EXIT.refused, seconds: 1, output }] as const);
    const [run] = await runStageWithRetries({ stage }, 0, () => undefined);
    assert.equal(run.code, STAGE_EXIT.refused);
    return count;
  }

  it("is retried three times if the gate only got no answer, and is not retried after a real finding", async () => {
    assert.equal(await tries(SILENT), 4);
    assert.equal(await tries("- server: openbao-0 gave no answer within 30 s"), 4);
    assert.equal(await tries(`${SILENT}\n- storage-class: none`), 1);
    assert.equal(await tries("- storage-class: none", SILENT), 1);
  });
});
