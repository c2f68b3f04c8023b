import assert from "node:assert/strict";
import { fluxRelease } from "../../../../components/release/flux/helmRelease.ts";
import { keepFileConfig } from "../../../../components/release/pause/fileConfig.ts";
import { valuesRecord } from "../../../../components/release/values/originalValues.ts";
import { Refused, type AnyContext } from "../../../../components/run/step.ts";
import { renderedText, rendersRaft } from "../../../../components/server/renderedConfig.ts";
import { stop } from "../../../../components/steps/cutover/stop.ts";
import { withdrawAfter } from "../../../../components/steps/cutover/withdrawRaftValues.ts";
import { rollbackAskValues } from "../../../../components/steps/rollback/rollbackAskValues.ts";
import { rollbackValues } from "../../../../components/steps/rollback/rollbackValues.ts";
import { guardOf } from "../../../support/fakes/jobsEnd.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { ExternalFixture } from "../../../support/fixtures/externalFixture.ts";
import { obeyed } from "../../../support/fixtures/obeyedFixture.ts";
import { annotated } from "../../../support/fixtures/rollbackFixture.ts";
import { RAFT_VALUES, RELEASE, SCALE, StepFixture } from "../../../support/fixtures/stepContext.ts";
import { fixtures } from "../../../support/fixtures/stepFixtures.ts";
import { node } from "../../../support/fixtures/workloadObjects.ts";
import { refuses } from "../../../support/refuses.ts";

async function failWith(context: AnyContext, error: Error = new Refused("no", "F117")): Promise<never> {
  await withdrawAfter(context, error);
  throw error;
}

describe("a failure between the apply of the values for Raft and the stop of the server", () => {
  it("reverts the values, and the next run applies them again once the cause is fixed", async () => {
    const fixture = await fixtures["paused"]!(new StepFixture("stop"));
    annotated(fixture, valuesRecord(fluxRelease({ spec: { values: {} } })));
    const context = obeyed(fixture);
    let unschedulable = true;
    const updateNode = () =>
      fixture.kube.put("/api/v1/nodes/node-1", { ...node(1), spec: { unschedulable } });
    fixture.kube.onWrite(({ path }) => path === RELEASE && updateNode());
    await refuses(runPhases(stop, context), "F117", /cordoned[^]*were taken back/);
    assert.equal(await rendersRaft(context), false);
    assert.deepEqual(fixture.kube.writesTo(SCALE), []);
    unschedulable = false;
    updateNode();
    await runPhases(stop, context);
    assert.equal(await rendersRaft(context), true);
  });

  it("is followed by a step rollback-values that removes the guard file from the volume, and has nothing to do the second time", async () => {
    const fixture = (await fixtures["paused"]!(new StepFixture("rollback-values")))
      .release(RAFT_VALUES, true)
      .rendered("raft");
    annotated(fixture, valuesRecord(fluxRelease({ spec: { values: {} } })));
    const context = obeyed(fixture);
    await context.journal.append({ step: "stop", beat: "act", observed: {} });
    await refuses(failWith(context), "F117", /were taken back/);
    await runPhases(rollbackValues, context);
    assert.equal(guardOf(fixture), "none");
    assert.equal((await runPhases(rollbackValues, context)).result, "already-done");
  });

  it("restores only the ConfigMap if the user's own tool applied the values, and a rollback still waits for that tool to revert them", async () => {
    const fixture = await new ExternalFixture("ask-raft-values").paused();
    const before = await renderedText(fixture.context);
    await keepFileConfig(fixture.context);
    await fixture.applied().wrote("ask-raft-values", "act");
    await keepFileConfig(fixture.context);
    await refuses(failWith(fixture.context), "F117", /Revert them there/);
    assert.equal(await renderedText(fixture.context), before);
    await assert.rejects(fixture.runAs(rollbackAskValues), /objects still select Raft/);
  });

  for (const [cause, error, isLeft] of [
    ["an unexpected error", new Error("no"), false],
    ["a refusal because somebody has ended the pause", new Refused("no", "F53"), true],
  ] as const)
    it(`${isLeft ? "keeps the values" : "reverts the values"} if it is ${cause}`, async () => {
      const fixture = await new ExternalFixture("stop").paused();
      await keepFileConfig(fixture.context);
      await withdrawAfter(fixture.applied().context, error);
      assert.equal(await rendersRaft(fixture.context), isLeft);
    });

  it("warns against restarting the server if the old config cannot be restored", async () => {
    const fixture = (await new ExternalFixture("stop").paused()).applied();
    await refuses(failWith(fixture.context), "F117", /DO NOT RESTART[^]*repair/);
  });

  it("does not revert the values if the server already runs on Raft", async () => {
    const fixture = await new ExternalFixture("stop").paused();
    await keepFileConfig(fixture.context);
    await refuses(failWith(fixture.applied().onRaft().context), "F117");
    assert.equal(await rendersRaft(fixture.context), true);
  });
});
