import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import type { JournalEntry } from "../../../../components/cluster/journal.ts";
import { rollbackAttemptTime } from "../../../../components/run/state/rollbackProgress.ts";
import { rollbackBegin } from "../../../../components/steps/rollback/rollbackBegin.ts";
import { runWithNext } from "../../../../components/steps/runStep.ts";
import { pausedOnRaft } from "../../../support/fixtures/stepContext.ts";
import { simulateTime } from "../../../support/simulatedTime.ts";

describe("the attempt time that makes Pulumi run a rollback's steps again", () => {
  simulateTime();

  it("changes with each attempt after the stop, and no longer changes once an attempt has finished the rollback", () => {
    const runs = [
      ["stop"],
      ["rollback-begin"],
      ["rollback-stop"],
      ["rollback-swap"],
      ["rollback-values", "rollback-resume"],
      ["rollback-flux"],
      ["pause"],
    ];
    const entries: JournalEntry[] = [];
    const times = runs.map((steps, run) => {
      for (const step of steps)
        entries.push({ step, beat: "done", holder: `run ${run}`, time: `${run}`, observed: {} });
      return rollbackAttemptTime(entries);
    });
    assert.equal(times.join(), "0,0,2,3,3,3,6");
  });

  it("also changes after an attempt whose steps only found their work already done", async () => {
    const fixture = await (await pausedOnRaft("rollback-begin").done("rollback-begin")).done("rollback-stop");
    const { context } = fixture;
    const before = rollbackAttemptTime(await context.journal.entries());
    await setTimeout(1000);
    const next = { ...context, lease: { ...context.lease, holder: "the next run" } };
    const { result } = await runWithNext(
      rollbackBegin,
      rollbackBegin.id,
      () => next,
      () => undefined,
    );
    assert.equal(result, "already-done");
    assert.notEqual(rollbackAttemptTime(await context.journal.entries()), before);
  });
});
