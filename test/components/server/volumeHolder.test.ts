// The kubelet unmounts a device that no pod wants in unmountDetachDevices (pkg/kubelet/volumemanager/reconciler of Kubernetes).
import assert from "node:assert/strict";
import type { V1Pod } from "@kubernetes/client-node";
import type { KubeObject } from "../../../components/cluster/kubeObject";
import { removeCopyContainer } from "../../../components/server/copyInPod";
import { holdVolumes } from "../../../components/server/volumeHolder";
import { PODS, StepFixture } from "../../support/fixtures/stepContext";

const HOLDER = `${PODS}/openbao-raft-volume-holder`;

function serverOn(source: object = { csi: { driver: "driver.longhorn.io" } }) {
  const { kube, context, said } = new StepFixture("stop").rendered("file");
  kube
    .put(`${PODS}/openbao-0`, {
      metadata: { uid: "old" },
      spec: {
        nodeName: "node-1",
        containers: [{ name: "openbao", volumeMounts: [{ name: "data" }] }],
        volumes: [{ name: "data", persistentVolumeClaim: { claimName: "data-openbao-0" } }],
      },
    })
    .put("/api/v1/namespaces/openbao/persistentvolumeclaims/data-openbao-0", { spec: { volumeName: "pv" } })
    .put("/api/v1/persistentvolumes/pv", { spec: source });
  const holder = () => kube.peek<V1Pod & KubeObject>(HOLDER);
  kube.onWrite(({ verb }) => {
    if (verb === "create" && holder()) kube.put(HOLDER, { ...holder(), status: { phase: "Running" } });
  });
  return { kube, context, said, holder };
}

describe("the pod that keeps the server's volume attached during the cutover", () => {
  it("mounts a CSI volume read-only on the server's node, and goes with the old pod", async () => {
    const { context, holder } = serverOn();
    await holdVolumes(context);
    const { metadata, spec } = holder()!;
    assert.equal(metadata?.ownerReferences?.[0]?.uid, "old");
    assert.equal(spec?.containers[0]?.volumeMounts?.find(({ name }) => name === "data")?.readOnly, true);
    assert.match(JSON.stringify(spec.affinity), /required.*node-1/);
    assert.deepEqual([spec.restartPolicy, spec.terminationGracePeriodSeconds], ["Always", 10]);
  });

  it("is removed if the cutover is called off, but keeps its grace period after the stop", async () => {
    const { kube, context, holder } = serverOn();
    await holdVolumes(context);
    await removeCopyContainer(context);
    assert.equal(holder(), undefined);
    kube.put(HOLDER, { metadata: { deletionTimestamp: "2027-01-01T00:00:00Z" } });
    await removeCopyContainer(context);
    assert.notEqual(holder(), undefined);
  });

  it("is not started for a folder of the node", async () => {
    const { context, holder } = serverOn({ local: { path: "/data" } });
    await holdVolumes(context);
    assert.equal(holder(), undefined);
  });

  it("is not started on a cordoned node, where it would delay the volume's move", async () => {
    const { kube, context, holder } = serverOn();
    kube.put("/api/v1/nodes/node-1", { spec: { unschedulable: true } });
    await holdVolumes(context);
    assert.equal(holder(), undefined);
  });

  it("does not stop the cutover if it is refused", async () => {
    const { kube, context, said } = serverOn();
    kube.fail("create", /pods$/, 403, "Forbidden");
    await holdVolumes(context);
    assert.match(said.join(), /may include attaching the server's volume again.*Forbidden/);
  });
});
