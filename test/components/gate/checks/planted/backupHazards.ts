import { BATCH, JOURNAL, journalled, journalOf } from "../../../../support/fixtures/gateFixture.ts";
import { soleRaftFixture } from "../../../../support/fixtures/carryFixtures.ts";
import {
  addBackup,
  addFileBackup,
  addPodVolumeBackup,
  veleroFixture,
} from "../../../../support/fixtures/veleroFixtures.ts";
import { job } from "./hazardParts.ts";
import type { PlantedHazard } from "./plantedHazard.ts";

const snapshotJob = job({ command: ["sh", "-c", "bao operator raft snapshot save /s/a.snap"] });

const team = (more: object) => ({ "LIST /v1/sys/namespaces": { key_info: { "team/": more } } });

export const backupHazards: readonly PlantedHazard[] = [
  {
    check: "namespaces-open",
    title: "a locked OpenBao namespace (F23)",
    plant: ({ servers }) => (servers["openbao-0"]!.data = team({ locked: true })),
    found: /^namespace team\/ is locked$/,
  },
  {
    check: "namespace-seals",
    title: "an OpenBao namespace with a seal of its own (I11)",
    plant: ({ servers }) =>
      (servers["openbao-0"]!.data = {
        ...team({}),
        "GET /v1/sys/namespaces/team/seal-status": { sealed: false },
      }),
    found: /^namespace team\/ has a seal of its own$/,
  },
  {
    check: "trial-containers",
    title: "a name in trial.containers that is not a container of the server's pod (I11)",
    config: { trial: { containers: ["kms-proxy"] } },
    plant: () => undefined,
    found: /^no container "kms-proxy"$/,
  },
  {
    check: "snapshot-copy-acts",
    title:
      "a database secrets engine that would be active in the copy from which the final snapshot is taken (F23)",
    config: { carry: "restore", snapshot: { file: "/tmp/source.snap" } },
    fixture: soleRaftFixture,
    plant: ({ servers }) =>
      (servers["openbao-0"]!.data = {
        "GET /v1/sys/mounts": { "db/": { type: "database" } },
        "GET /v1/sys/auth": {},
      }),
    found: /^a mount of type database$/,
  },
  {
    check: "snapshot-jobs",
    title: "a CronJob that tries to take Raft snapshots of a server on file storage (H2)",
    plant: ({ kube }) =>
      kube.put(`${BATCH}/cronjobs/vault-snapshot`, {
        spec: { schedule: "30 3 * * *", suspend: true, jobTemplate: { spec: snapshotJob } },
        status: { lastSuccessfulTime: "2026-11-24T03:30:09Z" },
      }),
    found: /CronJob vault-snapshot \(reported success at 2026-11-24T03:30:09Z\)/,
  },
  {
    check: "snapshot-jobs",
    title:
      "a CronJob whose Raft snapshot command for a server on the old storage is split between command and args (H2)",
    plant: ({ kube }) =>
      kube.put(`${BATCH}/cronjobs/snap`, {
        spec: {
          schedule: "30 3 * * *",
          suspend: true,
          jobTemplate: {
            spec: job({ command: ["bao"], args: ["operator", "raft", "snapshot", "save", "/s"] }),
          },
        },
      }),
    found: /CronJob snap/,
  },
  {
    check: "copy-fresh",
    title: "a backup copy of the old store that is a week old (F30)",
    plant: (fixture) =>
      journalled(fixture, "file-copy", { entries: 5, bytes: 9 }, "2026-11-17T09:00:00.000Z"),
    found: /5 entries is 168 hours old/,
  },
  {
    check: "copy-fresh",
    title: "a backup copy of the old store that has no entries (F30)",
    plant: (fixture) => journalled(fixture, "file-copy", { entries: 0, bytes: 0 }),
    found: /0 entries, 0 bytes/,
  },
  {
    check: "expected-outage",
    title: "a store so large that copying it would cause an outage of several minutes (F23)",
    plant: ({ kube }) =>
      kube.put(JOURNAL, journalOf(["file-copy", "done", { entries: 1_000_000, bytes: 9 }])),
    found: /about 255 s on a local disk for 1000000 entries/,
  },
  {
    check: "velero-readable",
    title: "that the user may not list Velero's backups (I25)",
    plant: ({ kube }) => kube.fail("get", "/apis/velero.io/v1/backups", 403, "Forbidden"),
    found: /Forbidden/,
  },
  {
    check: "velero-backup",
    title: "a backup that is PartiallyFailed, and does not name the data claim (F31)",
    plant: (fixture) =>
      addBackup(fixture, {
        status: { phase: "PartiallyFailed", csiVolumeSnapshotsAttempted: 2, csiVolumeSnapshotsCompleted: 2 },
      }),
    found: /daily is PartiallyFailed/,
  },
  {
    check: "velero-backup",
    title: "a backup that lacks OpenBao's data volume (I25)",
    plant: (fixture) =>
      addPodVolumeBackup(addBackup(fixture), {
        labels: { "velero.io/pvc-uid": undefined },
        spec: { volume: "home" },
      }),
    found: /daily has no data of the claim data-openbao-0/,
  },
  {
    check: "velero-backup",
    title: "a backup in which the copy of the data volume has failed (I25)",
    plant: (fixture) => addPodVolumeBackup(addBackup(fixture), { status: { phase: "Failed" } }),
    found: /in daily, the PodVolumeBackup of the claim data-openbao-0 is Failed/,
  },
  {
    check: "velero-backup",
    title: "a backup that is a week old (F30)",
    plant: (fixture) => addFileBackup(fixture, { status: { completionTimestamp: "2026-11-17T09:00:00Z" } }),
    found: /daily is 168 hours old/,
  },
  {
    check: "velero-backup",
    title: "that all backups are of other namespaces (F31)",
    plant: (fixture) => addBackup(fixture, { spec: { includedNamespaces: ["apps"] } }),
    found: /no Velero backup includes this namespace/,
  },
  {
    check: "velero-backup",
    title: "a backup with fewer volume snapshots than the namespace has claims (I25)",
    plant: (fixture) =>
      addBackup(fixture, { status: { volumeSnapshotsAttempted: 1, volumeSnapshotsCompleted: 1 } }),
    found: /daily has 1 of 1 volume snapshot for 2 bound claims, so the claim data-openbao-0 may be missing/,
  },
  {
    check: "velero-key-secret",
    title: "a backup that excludes Secrets (I25)",
    fixture: veleroFixture,
    plant: (fixture) => addFileBackup(fixture, { spec: { excludedResources: ["secrets"] } }),
    found: /daily lacks the Secret openbao-unseal/,
  },
];
