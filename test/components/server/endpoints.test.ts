import assert from "node:assert/strict";
import { OUTAGE_ENDS } from "../../../components/run/outageNotice.ts";
import { unseal } from "../../../components/steps/cutover/unseal.ts";
import { rollbackUnseal } from "../../../components/steps/rollback/rollbackUnseal.ts";
import { runWithNext } from "../../../components/steps/runStep.ts";
import { pausedOnRaft, StepFixture } from "../../support/fixtures/stepContext.ts";
import { simulateTime } from "../../support/simulatedTime.ts";

const SLICES = "/apis/discovery.k8s.io/v1/namespaces/openbao/endpointslices";

const onRaft = () => pausedOnRaft("unseal-0").done("stop");
const onFiles = () => new StepFixture("rollback-unseal").release({}, true).done("rollback-stop");

describe("the message that OpenBao is available again", () => {
  simulateTime();

  for (const [step, unsealed, service] of [
    [unseal, onRaft, "openbao"],
    [unseal, onRaft, "openbao-active"],
    [rollbackUnseal, onFiles, "openbao"],
  ] as const) {
    /** Runs the step, while the pod becomes a ready endpoint at read number `readyAt`. */
    async function run(readyAt: number): Promise<{ reads: number; said: string }> {
      const { kube, context, said } = await unsealed();
      kube.put(`/api/v1/namespaces/openbao/services/${service}`, { metadata: { name: service } });
      let reads = 0;
      kube.answer("get", SLICES, () => ({
        items: [
          { endpoints: [{ targetRef: { name: "openbao-0" }, conditions: { ready: ++reads >= readyAt } }] },
        ],
      }));
      await runWithNext(
        step,
        step.id,
        () => context,
        () => undefined,
      );
      return { reads, said: said.at(-1) ?? "" };
    }

    it(`is printed by step ${step.id} only once Service ${service} routes to the pod`, async () =>
      assert.deepEqual(await run(2), { reads: 2, said: OUTAGE_ENDS }));

    it(`is replaced by a warning in step ${step.id} if Service ${service} never routes to the pod`, async () =>
      assert.match((await run(Infinity)).said, /^OpenBao is unsealed, but .* waited 1 s for Service /));
  }
});
