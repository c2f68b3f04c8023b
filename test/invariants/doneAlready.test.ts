import assert from "node:assert/strict";
import { stop } from "../../components/steps/cutover/stop.ts";
import { carry } from "../../components/steps/cutover/carry.ts";
import { roll } from "../../components/steps/cutover/roll.ts";
import { applyReplicas } from "../../components/steps/replicas/applyReplicas.ts";
import { failoverDrill } from "../../components/steps/verify/failoverDrill.ts";
import { restartNodes } from "../../components/steps/verify/restartNodes.ts";
import { services } from "../../components/steps/verify/services.ts";
import { planSteps } from "../../components/run/plan.ts";
import { findsDone } from "../support/refuses.ts";
import { StepFixture, oneNode, raftValues, pausedOnRaft } from "../support/fixtures/stepContext.ts";
import { OLD_VALUES } from "../support/fixtures/rollbackFixture.ts";
import { scriptOf } from "../support/fixtures/stepFixtures.ts";

describe("once the data is on Raft, even without a journal (hazard F5), nothing is left to do for step", () => {
  for (const [step, id] of [
    [stop, "stop"],
    [carry, "carry"],
    [roll, "roll"],
  ] as const) {
    it(id, () => findsDone(step, pausedOnRaft(id)));
  }
});

describe("in a rollback of a server that was never migrated,", () => {
  for (const { id, script } of planSteps(3).filter(({ stage }) => stage === "rollback")) {
    it(`step ${id} finds nothing to do`, async () =>
      findsDone(await scriptOf(script), new StepFixture(id).release(OLD_VALUES).rendered("file")));

    it(`step ${id} finds nothing to do even if the server is uninitialised, as before a restore from a file`, async () => {
      const fixture = new StepFixture(id).release(OLD_VALUES).rendered("file");
      Object.assign(fixture.servers["openbao-0"]!.seal, { initialized: false, sealed: true });
      await findsDone(await scriptOf(script), fixture);
    });
  }
});

describe("raising the replicas from one to three after stage land", () => {
  /** The values ask for three replicas, and the tool that applies the chart has already started them. */
  async function grown(step: string, ...before: readonly (readonly [string, Record<string, unknown>])[]) {
    const one = oneNode(step);
    one.release(raftValues(3)).statefulSet(3);
    for (const [name, observed] of before) await one.done(name, observed);
    await one.wrote("resume", "act");
    await one.done("resume");
    one.kube.writes.length = 0;
    return { one, context: one.with({ replicas: 3 }) };
  }

  it("makes step apply-replicas run again, but it writes nothing, because Flux applies the chart", async () => {
    const { one, context } = await grown("apply-replicas", ["apply-replicas", { peers: [1] }]);
    assert.equal((await applyReplicas.observe(context)).state, "todo");
    await applyReplicas.act(context);
    assert.deepEqual(one.kube.writes, []);
  });

  for (const [step, observed] of [
    [failoverDrill, { voters: 1 }],
    [restartNodes, { restarted: 1, outageSeconds: 4 }],
  ] as const)
    it(`makes step ${step.id} run again, once`, async () => {
      const { one, context } = await grown(step.id, [step.id, observed]);
      assert.equal((await step.observe(context)).state, "todo");
      await one.done(step.id, { voters: 3, restarted: 3 });
      assert.equal((await step.observe(context)).state, "done");
    });
});

describe("raising the replicas from three to five after stage verify", () => {
  for (const step of [applyReplicas, services])
    it(`makes step ${step.id} run again, once`, async () => {
      const fixture = new StepFixture(step.id).release(raftValues(5), true).onRaft().statefulSet(5);
      await fixture.done(step.id, { peers: [1, 2, 3], replicas: 3 });
      const raised = fixture.with({ replicas: 5 });
      assert.equal((await step.observe(raised)).state, "todo");
      await fixture.done(step.id, { peers: [1, 2, 3, 4, 5], replicas: 5 });
      assert.equal((await step.observe(raised)).state, "done");
    });
});
