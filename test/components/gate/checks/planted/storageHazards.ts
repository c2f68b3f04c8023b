import {
  addPod,
  NS,
  raftFixture,
  RELEASE,
  STATEFUL_SET,
  usage,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { server } from "./hazardParts.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

/** Makes the default StorageClass one that provisions no volumes. */
export const byHand = (fixture: GateFixture) =>
  fixture.patch("/apis/storage.k8s.io/v1/storageclasses/local", {
    provisioner: "kubernetes.io/no-provisioner",
  });

export const freeVolume = (fixture: GateFixture, name: string, spec: object) =>
  fixture.kube.put(`/api/v1/persistentvolumes/${name}`, {
    spec: { storageClassName: "local", capacity: { storage: "10Gi" }, ...spec },
    status: { phase: "Available" },
  });

export const storageHazards: readonly PlantedHazard[] = [
  {
    check: "follower-claim-size",
    title: "a data claim that was enlarged beyond the size that the followers would request (F115)",
    plant: (fixture) =>
      fixture.patch(`${NS}/persistentvolumeclaims/data-openbao-0`, {
        spec: { resources: { requests: { storage: "11Gi" } } },
      }),
    found: /data-openbao-0 has 11Gi, but each follower would request 10Gi/,
    remedy: /--cascade=orphan.*dataStorage: \{ size: "11Gi" \}/s,
  },
  {
    check: "data-claim-bound",
    title: "a data claim that lost its volume (F37)",
    plant: (fixture) =>
      fixture.patch(`${NS}/persistentvolumeclaims/data-openbao-0`, { status: { phase: "Lost" } }),
    found: /Lost/,
    beside: ["next-pod-starts"],
  },
  {
    check: "data-claim-bound",
    title: "a data claim that is being deleted (F38)",
    plant: (fixture) =>
      fixture.patch(`${NS}/persistentvolumeclaims/data-openbao-0`, {
        metadata: { deletionTimestamp: "2026-11-24T08:00:00Z" },
      }),
    found: /being deleted/,
    beside: ["next-pod-starts"],
    remedy: /^Do not restart the server yet.*Retain/,
  },
  {
    check: "openebs-volume-shared",
    title: "an OpenEBS volume that refuses a second pod (F37)",
    plant: (fixture) =>
      fixture.patch("/api/v1/persistentvolumes/pv-data-0", {
        spec: { csi: { driver: "zfs.csi.openebs.io", volumeHandle: "pvc-1" } },
      }),
    found: /^zfsvolumes.zfs.openebs.io pvc-1 /,
  },
  {
    check: "raft-leftovers",
    title: "a follower's data claim that an earlier attempt left behind (I33)",
    plant: (fixture) => addPod(fixture, 1),
    found: /data-openbao-1/,
  },
  {
    check: "reclaim-policy",
    title: "a data volume with the reclaim policy Delete (F38)",
    plant: (fixture) =>
      fixture.patch("/api/v1/persistentvolumes/pv-data-0", {
        spec: { persistentVolumeReclaimPolicy: "Delete" },
      }),
    found: /Delete/,
  },
  {
    check: "reclaim-policy",
    title: "a data claim whose volume is gone (F38)",
    plant: ({ kube }) => kube.drop("/api/v1/persistentvolumes/pv-data-0"),
    found: /was not found/,
    remedy: /describe pvc data-openbao-0/,
  },
  {
    check: "claims-outlive-scaling",
    title: "claims that would be deleted when the StatefulSet is scaled to 0 (F38)",
    plant: (fixture) =>
      fixture.patch(STATEFUL_SET, {
        spec: { persistentVolumeClaimRetentionPolicy: { whenScaled: "Delete" } },
      }),
    found: /whenScaled: Delete/,
  },
  {
    check: "claims-outlive-scaling",
    title: "claims that would be deleted together with the StatefulSet (F38)",
    plant: (fixture) =>
      fixture.patch(STATEFUL_SET, {
        spec: { persistentVolumeClaimRetentionPolicy: { whenDeleted: "Delete" } },
      }),
    found: /whenDeleted: Delete/,
  },
  {
    check: "storage-class",
    title: "that there is no default StorageClass (F37)",
    plant: ({ kube }) => kube.drop("/apis/storage.k8s.io/v1/storageclasses/local"),
    found: /no default StorageClass/,
  },
  {
    check: "free-volumes",
    title: "a StorageClass without a provisioner, and no free volumes for the followers (F37)",
    plant: byHand,
    found: /no free volume for data-openbao-1, audit-openbao-1, data-openbao-2, audit-openbao-2$/,
  },
  {
    check: "immutable-fields",
    title: "a volume size in the Helm values that differs from the StatefulSet's (F55)",
    plant: (fixture) => fixture.patch(RELEASE, server({ dataStorage: { size: "20Gi" } })),
    found: /data size/,
  },
  {
    check: "immutable-fields",
    title: "a podManagementPolicy in the Helm values that differs from the StatefulSet's (I6)",
    plant: (fixture) => fixture.patch(RELEASE, server({ podManagementPolicy: "Parallel" })),
    found: /OrderedReady live, Parallel/,
  },
  {
    check: "data-room",
    title: "a nearly full data volume (F33)",
    plant: ({ kube }) =>
      kube.answer("get", "/api/v1/nodes/node-0/proxy/stats/summary", () => ({
        pods: [{ volume: [usage("data-openbao-0", 1), usage("audit-openbao-0", 8)] }],
      })),
    found: /1\.00 GiB free/,
  },
  {
    check: "data-room",
    title: "a data volume with some free space, but less than step file-copy requires (F33)",
    plant: ({ kube }) =>
      kube.answer("get", "/api/v1/nodes/node-0/proxy/stats/summary", () => ({
        pods: [{ volume: [usage("data-openbao-0", 6.5), usage("audit-openbao-0", 8)] }],
      })),
    found: /6\.50 GiB free, 8\.81 GiB needed/,
  },
  {
    check: "audit-room",
    title: "a nearly full audit volume (I34)",
    plant: ({ kube }) =>
      kube.answer("get", "/api/v1/nodes/node-0/proxy/stats/summary", () => ({
        pods: [{ volume: [usage("data-openbao-0", 8), usage("audit-openbao-0", 0.5)] }],
      })),
    found: /audit-openbao-0 on node-0: 5 % free/,
  },
  {
    check: "audit-room",
    title: "a running pod's audit volume for which the kubelet reports no usage (I34)",
    fixture: raftFixture,
    plant: ({ kube }) => kube.answer("get", "/api/v1/nodes/node-1/proxy/stats/summary", () => ({ pods: [] })),
    isOnlyWarning: true,
    found: /^no usage statistics for audit-openbao-1$/,
    remedy: /check the free space yourself/,
  },
];
