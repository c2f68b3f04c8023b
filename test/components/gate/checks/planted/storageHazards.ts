import {
  addPod,
  NS,
  raftFixture,
  RELEASE,
  STATEFUL_SET,
  usage,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture";
import { server } from "./hazardParts";
import type { PlantedHazard } from "./plantedHazard";

/** The default class makes no volumes. */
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
    title: "a data claim that was enlarged (F115)",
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
    title: "a data claim of an earlier try (I33)",
    plant: (fixture) => addPod(fixture, 1),
    found: /data-openbao-1/,
  },
  {
    check: "reclaim-policy",
    title: "reclaim policy Delete (F38)",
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
    title: "claims that scaling to 0 deletes (F38)",
    plant: (fixture) =>
      fixture.patch(STATEFUL_SET, {
        spec: { persistentVolumeClaimRetentionPolicy: { whenScaled: "Delete" } },
      }),
    found: /whenScaled: Delete/,
  },
  {
    check: "claims-outlive-scaling",
    title: "claims that go with the StatefulSet (F38)",
    plant: (fixture) =>
      fixture.patch(STATEFUL_SET, {
        spec: { persistentVolumeClaimRetentionPolicy: { whenDeleted: "Delete" } },
      }),
    found: /whenDeleted: Delete/,
  },
  {
    check: "storage-class",
    title: "no default StorageClass (F37)",
    plant: ({ kube }) => kube.drop("/apis/storage.k8s.io/v1/storageclasses/local"),
    found: /no default StorageClass/,
  },
  {
    check: "free-volumes",
    title: "a class that makes no volumes, and none made by hand for the followers (F37)",
    plant: byHand,
    found: /no free volume for data-openbao-1, audit-openbao-1, data-openbao-2, audit-openbao-2$/,
  },
  {
    check: "immutable-fields",
    title: "another volume size in the values (F55)",
    plant: (fixture) => fixture.patch(RELEASE, server({ dataStorage: { size: "20Gi" } })),
    found: /data size/,
  },
  {
    check: "immutable-fields",
    title: "another pod management policy in the values (I6)",
    plant: (fixture) => fixture.patch(RELEASE, server({ podManagementPolicy: "Parallel" })),
    found: /OrderedReady live, Parallel/,
  },
  {
    check: "data-room",
    title: "a data volume nearly full (F33)",
    plant: ({ kube }) =>
      kube.answer("get", "/api/v1/nodes/node-0/proxy/stats/summary", () => ({
        pods: [{ volume: [usage("data-openbao-0", 1), usage("audit-openbao-0", 8)] }],
      })),
    found: /1\.00 GiB free/,
  },
  {
    check: "data-room",
    title: "room for one and a half copies, which step file-copy refuses (F33)",
    plant: ({ kube }) =>
      kube.answer("get", "/api/v1/nodes/node-0/proxy/stats/summary", () => ({
        pods: [{ volume: [usage("data-openbao-0", 6.5), usage("audit-openbao-0", 8)] }],
      })),
    found: /6\.50 GiB free, 8\.81 GiB needed/,
  },
  {
    check: "audit-room",
    title: "an audit volume nearly full (I34)",
    plant: ({ kube }) =>
      kube.answer("get", "/api/v1/nodes/node-0/proxy/stats/summary", () => ({
        pods: [{ volume: [usage("data-openbao-0", 8), usage("audit-openbao-0", 0.5)] }],
      })),
    found: /audit-openbao-0 on node-0: 5 % free/,
  },
  {
    check: "audit-room",
    title: "an audit volume of a running pod that nobody measured (I34)",
    fixture: raftFixture,
    plant: ({ kube }) => kube.answer("get", "/api/v1/nodes/node-1/proxy/stats/summary", () => ({ pods: [] })),
    found: /^no usage statistics for audit-openbao-1$/,
    remedy: /check the free space yourself/,
  },
];
