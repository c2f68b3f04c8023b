import assert from "node:assert/strict";
import type { V1Pod } from "@kubernetes/client-node";
import { otherWriters } from "../../../components/server/otherWriters.ts";
import { carry } from "../../../components/steps/cutover/carry.ts";
import { stop } from "../../../components/steps/cutover/stop.ts";
import { StepFixture } from "../../support/fixtures/stepContext.ts";
import { refuses } from "../../support/refuses.ts";

/** A pod of somebody else that mounts the data volume of openbao-0. */
function withPod(fixture: StepFixture, more: Partial<V1Pod> = {}, claimName = "data-openbao-0"): StepFixture {
  const volumeMounts = [{ name: "v", mountPath: "/v" }];
  const volumes = [{ name: "v", persistentVolumeClaim: { claimName } }];
  fixture.kube.put("/api/v1/namespaces/openbao/pods/look", {
    metadata: { name: "look" },
    spec: { containers: [{ name: "c", volumeMounts }], volumes },
    status: { phase: "Running" },
    ...more,
  } as never);
  return fixture;
}

describe("another pod that can write to the data volume (F22)", () => {
  const ready = async () => {
    const fixture = await new StepFixture("stop").release({}, true).provenKey();
    return (await fixture.done("file-copy")).tried();
  };
  const stopped = () => Promise.resolve(new StepFixture("carry").release({}, true).stopped());

  for (const [step, make] of [
    [stop, ready],
    [carry, stopped],
  ] as const)
    it(`makes step ${step.id} refuse, name the pod and write nothing`, async () => {
      const fixture = withPod(await make());
      await refuses(fixture.run(step), "F22", /^look can also write to the data volume of openbao-0/);
      assert.deepEqual(fixture.kube.writes, []);
    });

  it("is found if a sidecar mounts the volume, but not if an ordinary init container does", async () => {
    const mount = { name: "c", volumeMounts: [{ name: "v", mountPath: "/v" }] };
    const volumes = [{ name: "v", persistentVolumeClaim: { claimName: "data-openbao-0" } }];
    for (const [restartPolicy, state] of [
      ["Always", "refuse"],
      [undefined, undefined],
    ] as const) {
      const spec = { containers: [{ name: "main" }], initContainers: [{ ...mount, restartPolicy }], volumes };
      const found = await otherWriters(withPod(new StepFixture("stop"), { spec } as never).context);
      assert.equal(found?.state, state);
    }
  });

  it("is not reported if the pod has ended, mounts read-only, belongs to this program or mounts another volume", async () => {
    const readOnly = [{ name: "v", mountPath: "/v", readOnly: true }];
    const claim = { claimName: "data-openbao-0" };
    const volumes = [{ name: "v", persistentVolumeClaim: claim }];
    const labels = { "app.kubernetes.io/managed-by": "openbao-raft-migration" };
    for (const [more, claimName] of [
      [{ status: { phase: "Succeeded" } }],
      [{ spec: { containers: [{ name: "c", volumeMounts: readOnly }], volumes } }],
      [{ metadata: { name: "look", labels } }],
      [{}, "audit-openbao-0"],
    ] as [Partial<V1Pod>, string?][])
      assert.equal(await otherWriters(withPod(new StepFixture("stop"), more, claimName).context), undefined);
  });
});
