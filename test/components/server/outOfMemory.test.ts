import assert from "node:assert/strict";
import { compareStep } from "../../../components/steps/inventorySteps.ts";
import { runPhases } from "../../../components/steps/runStep.ts";
import type { AnyContext } from "../../../components/run/step.ts";
import { comparing } from "../../support/fakes/comparing.ts";
import type { FakeKube } from "../../support/fakes/fakeKube.ts";
import { intercepted } from "../../support/fakes/fakeOpenBao.ts";
import { prints } from "../../support/printed.ts";
import { simulateTime } from "../../support/simulatedTime.ts";

const POD = "/api/v1/namespaces/openbao/pods/openbao-0";

/** Returns the server's pod as the kubelet reports it after the given number of restarts. */
function container(restartCount: number, reason: string) {
  return {
    metadata: { name: "openbao-0", namespace: "openbao", uid: "uid-0" },
    spec: { containers: [{ name: "openbao", resources: { limits: { memory: "512Mi" } } }] },
    status: {
      phase: "Running",
      containerStatuses: [{ name: "openbao", restartCount, lastState: { terminated: { reason } } }],
    },
  };
}

/** Makes the server end at the second read of a secret, and stay sealed from then on. */
function ending(ctx: AnyContext, reason: string): AnyContext {
  const kube = ctx.kube as FakeKube;
  // An earlier termination must not be blamed on this comparison.
  kube.put(POD, container(3, "OOMKilled"));
  let reads = 0;
  const bao = intercepted(ctx, ({ path }) => {
    if (!path.startsWith("/v1/secret/") || ++reads < 2) return undefined;
    kube.put(POD, container(4, reason));
    return { status: 503, body: { errors: ["Vault is sealed"] } };
  });
  return { ...ctx, bao };
}

describe("a server that ends while the comparison reads it (hazard F23)", () => {
  simulateTime();

  it("is reported with its memory limit and a remedy if it was OOMKilled, and no other node is read afterwards", async () => {
    const { context, said } = await comparing();
    const killed = ending(context, "OOMKilled");
    await assert.rejects(
      runPhases(compareStep("compare-verify"), killed),
      prints(
        /^openbao-0: its server ran out of memory \(OOMKilled, limit 512Mi\).*\nRaise server\.resources\.limits\.memory in the Helm values/,
      ),
    );
    assert.equal(said.filter((line) => line.includes("read again from the next one")).length, 0);
  });

  it("is not reported as out of memory if it ended for another reason", async () => {
    const { context } = await comparing();
    const failed = ending(context, "Error");
    await assert.rejects(runPhases(compareStep("compare-verify"), failed), /the active node changed 4 times/);
  });
});
