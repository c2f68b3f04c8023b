import assert from "node:assert/strict";
import { MIGRATION_METHODS } from "../../../../../components/config/migrationMethod.ts";
import { stop } from "../../../../../components/steps/cutover/stop.ts";
import { runPhases, runWithNext } from "../../../../../components/steps/runStep.ts";
import { JOBS, StepFixture, SCALE } from "../../../../support/fixtures/stepContext.ts";
import { podOfJob } from "../../../../support/fakes/jobsEnd.ts";
import { obeyed } from "../../../../support/fixtures/obeyedFixture.ts";
import { fixtures } from "../../../../support/fixtures/stepFixtures.ts";

/**
 * Prepares an old server that is ready to be stopped. The next server starts on Raft with this seal status.
 */
async function cutover(seal = {}) {
  const fixture = await fixtures["paused"]!(new StepFixture("stop"));
  const context = obeyed(fixture, MIGRATION_METHODS.migrate);
  fixture.kube.onWrite(({ path }) => {
    if (path === SCALE) fixture.onRaft({ sealed: true, ...seal });
  });
  const contextOf = (step: string, withNext = true) => ({
    ...context,
    input: { ...context.input, step, withNext },
  });
  const before = (await context.journal.entries()).length;
  const begun: string[] = [];
  return {
    fixture,
    begun,
    contextOf,
    run: (withNext = true) =>
      runWithNext(
        stop,
        "stop",
        (id) => contextOf(id, withNext),
        ({ id }) => begun.push(id),
      ),
    ends: async () =>
      (await context.journal.entries())
        .slice(before)
        .filter(({ beat }) => beat !== "act")
        .map(({ step, beat }) => `${step} ${beat}`),
    scaled: () =>
      fixture.kube.writesTo(SCALE).map(({ body }) => (body as { spec: { replicas: number } }).spec.replicas),
  };
}

describe("the process of step stop, which also runs the following steps to keep the outage short,", () => {
  it("ends with an unsealed server on Raft, and records each step in the journal", async () => {
    const { fixture, run, ends, scaled } = await cutover();
    await run();
    assert.deepEqual(await ends(), ["stop done", "carry done", "flip done", "roll found", "unseal-0 done"]);
    assert.deepEqual(scaled(), [0, 1]);
    assert.equal(fixture.servers["openbao-0"]!.seal["sealed"], false);
  });

  it("leaves nothing to do when any of those steps runs again in its own process", async () => {
    const { fixture, run, contextOf } = await cutover();
    await run();
    fixture.kube.writes.length = 0;
    for (const step of [stop, ...stop.next!(MIGRATION_METHODS.migrate)])
      assert.equal((await runPhases(step, contextOf(step.id))).result, "already-done", step.id);
    assert.deepEqual(fixture.kube.writes, []);
  });

  it("only stops the server, and runs no further step, when the user runs it by hand", async () => {
    const { run, ends } = await cutover();
    await run(false);
    assert.deepEqual(await ends(), ["stop done"]);
  });

  it("does not start the server if the copy to Raft fails, and records that step carry refused", async () => {
    const { fixture, run, ends, scaled, begun } = await cutover();
    fixture.kube.onWrite(({ path }) => {
      if (path === JOBS && begun.length > 0)
        podOfJob(fixture.kube, "openbao-raft-carry", { exitCode: 32, message: "{}" });
    });
    await assert.rejects(run(), /differs from the old store/);
    assert.deepEqual(await ends(), ["stop done", "carry refused"]);
    assert.deepEqual([scaled(), begun], [[0], ["carry"]]);
  });

  it("ends after step carry, and does not run step flip, if the values for Raft are not applied yet", async () => {
    const { fixture, run, ends } = await cutover();
    // The first released version leaves this state if it is interrupted while the server stops.
    fixture.statefulSet(0);
    fixture.kube.onWrite(() => void fixture.noPod());
    await run();
    assert.deepEqual(await ends(), ["stop done", "carry done"]);
  });

  it("does not run the unseal step if the new server has started on an empty store", async () => {
    const { run, begun } = await cutover({ initialized: false });
    await run();
    assert.deepEqual(begun, ["carry", "flip", "roll"]);
  });
});
