// The kubelet unmounts a device that no pod wants in unmountDetachDevices (pkg/kubelet/volumemanager/reconciler of Kubernetes).
import type { V1Job } from "@kubernetes/client-node";
import assert from "node:assert/strict";
import { until } from "../../../components/run/until.ts";
import { stopAllServers } from "../../../components/server/podControl.ts";
import { holdVolumes, whileVolumesFollow } from "../../../components/server/volumeHolder.ts";
import { JOBS, PODS, StepFixture } from "../../support/fixtures/stepContext.ts";

const HOLDER = `${JOBS}/openbao-raft-volume-holder`;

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
  const holder = () => kube.peek<V1Job>(HOLDER)?.spec;
  kube.onWrite(({ verb, path }) => {
    if (verb !== "create" || path !== JOBS) return;
    const { metadata, spec } = holder()!.template;
    kube.put(`${PODS}/holder-x`, {
      metadata,
      spec: { ...spec, nodeName: "node-1" },
      status: { phase: "Running" },
    });
  });
  return { kube, context, said, holder };
}

describe("the Job that keeps the server's volume attached during an outage", () => {
  it("mounts a CSI volume read-only on the server's node, and is deleted automatically when it ends", async () => {
    const { context, holder } = serverOn();
    await holdVolumes(context, "cluster");
    const { template, ttlSecondsAfterFinished } = holder()!;
    const { containers, affinity } = template.spec!;
    assert.equal(containers[0]?.volumeMounts?.find(({ name }) => name === "data")?.readOnly, true);
    assert.match(JSON.stringify(affinity), /required.*node-1/);
    assert.match(JSON.stringify(template.metadata), /trap exit TERM\\nsleep 45 /);
    assert.deepEqual([ttlSecondsAfterFinished, affinity!.podAffinity], [0, undefined]);
  });

  it("lasts long enough for the Jobs of a rollback, and draws the server's next pod to its node by pod affinity", async () => {
    const { context, holder } = serverOn();
    await stopAllServers(context, "rollback", () => undefined);
    const { metadata, spec } = holder()!.template;
    assert.match(JSON.stringify(metadata), /sleep 630 /);
    assert.match(JSON.stringify(spec!.affinity!.podAffinity), /preferred.*pod-name":"openbao-0/);
  });

  it("is removed at once if the next pod gets another node, and the run says that the volume is moving", async () => {
    const { kube, context, said, holder } = serverOn();
    await holdVolumes(context, "cluster");
    kube.patch(`${PODS}/openbao-0`, { spec: { nodeName: "node-2" } });
    const { spec } = kube.peek<{ spec: object }>(`${PODS}/openbao-0`)!;
    kube.put(`${PODS}/a-reader`, { spec: { ...spec, nodeName: "node-3" } });
    await whileVolumesFollow(context, () =>
      until("the release", 5, async () => (holder() ? { seen: "the Job" } : { value: true }), 5),
    );
    assert.equal(holder(), undefined);
    assert.match(
      said.join(),
      /openbao-0 has got another node, so its volume is moving from node-1 to node-2/,
    );
  });

  for (const source of ["awsElasticBlockStore", "gcePersistentDisk", "azureDisk", "iscsi"])
    it(`is started for a volume with the in-tree source ${source}`, async () => {
      const { context, holder } = serverOn({ [source]: {} });
      await holdVolumes(context, "cluster");
      assert.notEqual(holder(), undefined);
    });

  it("is not started for a local volume", async () => {
    const { context, holder } = serverOn({ local: { path: "/data" } });
    await holdVolumes(context, "cluster");
    assert.equal(holder(), undefined);
  });

  it("is not started on a cordoned node, where it would delay the volume's move", async () => {
    const { kube, context, holder } = serverOn();
    kube.put("/api/v1/nodes/node-1", { spec: { unschedulable: true } });
    await holdVolumes(context, "cluster");
    assert.equal(holder(), undefined);
  });

  it("is left out with a warning, instead of an error, if creating it is forbidden", async () => {
    const { kube, context, said } = serverOn();
    kube.fail("create", JOBS, 403, "Forbidden");
    await holdVolumes(context, "cluster");
    assert.match(said.join(), /may include attaching the server's volume again.*Forbidden/);
  });
});
