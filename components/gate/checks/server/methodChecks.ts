import { CLAIM_NAME } from "../../../openbao/initClaim.ts";
import { JOURNAL_NAME } from "../../../cluster/journal.ts";
import { peerOf } from "../../../openbao/openBaoStatus.ts";
import { AUTO_JOIN, leadsToFirst, podHost } from "../../../openbao/config/retryJoin.ts";
import { copyName } from "../../../steps/backup/reseedTemplates.ts";
import {
  fail,
  failIfAny,
  notApplicable,
  pass,
  judgeObserved,
  judgeExisting,
  shortList,
  unclear,
  type Check,
} from "../check.ts";
import { valueOr } from "../../read/observed.ts";
import { cutoverIsUnderWay, isDataMigrated, hasNewKeys, migrationIn } from "../../derived/progress.ts";
import { getsClusterValues, idToSave } from "../../derived/raftSource.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { dependsOnPod } from "../../../openbao/config/raftStorage.ts";
import { withServer } from "../shared/withServer.ts";
import { amount } from "../../../text/text.ts";
import { docsPath, kubectl, setConfig } from "../../../config/commands.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import { askToSet, type RemedyPart } from "../../../config/remedy.ts";
import { applyValues, restartServer, runStage } from "../shared/remedyParts.ts";
import { headlessService } from "../../../chart/objects.ts";
import { keepRest, VALUES } from "../../../chart/values.ts";
import { recordsOf } from "../../../cluster/stepRecords.ts";

const HOUR_MS = 3_600_000;
const WRITES_JOINS = "this program writes retry_join itself";

/** Checks the preconditions that are specific to a migration method (the config key `carry`). */
export const methodChecks: readonly Check[] = [
  // See Kubernetes documentation, Persistent Volumes: access modes.
  {
    id: "data-claim-shared",
    stage: "backup",
    hazard: {
      ids: ["F37"],
      loss: "the Job that makes the backup copy, or saves a Raft node's id, cannot mount the server's volume, so its stage times out",
    },
    severity: "block",
    waivable: false,
    examines: "access modes of the PersistentVolumeClaim data-<release>-0",
    judge: (state, config) => {
      const { release } = config;
      const expected = "a volume that a Job on the server's node can mount while the server is running";
      const nodeId = idToSave(state, release);
      if (nodeId === undefined && (!state.method.copiesEntries || isDataMigrated(state)))
        return notApplicable("no Job needs the volume of the running server");
      return judgeObserved(state.claims, expected, (claims) => {
        const modes = claims.find((one) => one.name === `data-${release}-0`)?.accessModes ?? [];
        const found = modes.join(", ") || "no access mode";
        if (!modes.includes("ReadWriteOncePod")) return pass(found, expected);
        if (nodeId === undefined) return fail(found, expected);
        return fail(found, expected, [
          ...removeNodeId(state, config, nodeId),
          ...restartServer(config, state),
        ]);
      });
    },
    remedy:
      "Replace the PersistentVolumeClaim with one that has ReadWriteOnce and uses the same volume. First set the volume's reclaim policy to Retain. Then stop the server, delete the claim, patch claimRef and accessModes of the volume, and create the claim again with its old name.",
  },
  {
    id: "snapshot-fresh",
    stage: "cutover",
    hazard: { ids: ["F30"], loss: "everything that was written after the snapshot was taken is lost" },
    severity: "block",
    waivable: true,
    examines: "the time at which the snapshot file was taken, as stage backup recorded it in the journal",
    judge: (state, config) => {
      if (!state.method.fromSnapshotFile)
        return notApplicable("this migration method does not restore an existing snapshot file");
      if (isDataMigrated(state)) return notApplicable("the snapshot has already been restored");
      const hours = config.snapshot?.maxAgeHours ?? 24;
      const expected = `a snapshot that is at most ${hours} h old`;
      return judgeObserved(state.journal, expected, (entries) => {
        const snapshotEntry = recordsOf(entries).step("snapshot").result;
        if (snapshotEntry === undefined) return notApplicable("stage backup has not read the snapshot yet");
        const taken = Date.parse(String(snapshotEntry.observed.createdAt));
        // The snapshot's age is counted only until step set-aside, which moves the old store's files out of
        // the way. After that step no client writes to the old store, and no newer snapshot of it can be
        // taken.
        const setAside = recordsOf(entries).step("set-aside").result;
        const age = (Date.parse(setAside?.time ?? state.takenAt) - taken) / HOUR_MS;
        const found = `the snapshot was taken ${age.toFixed(1)} h ${setAside === undefined ? "ago" : "before the old store was set aside"}`;
        return age <= hours ? pass(found, expected) : fail(found, expected);
      });
    },
    remedy: (config) => [
      ...askToSet("snapshot.file", "the path of a newer snapshot, which must differ from the present path"),
      "Then let stage backup read it. To accept the age instead, raise the config key snapshot.maxAgeHours.",
      ...runStage(config, "backup"),
    ],
  },
  // See docs/data-paths.md.
  {
    id: "carry-unchanged",
    // This check applies to every stage, not only to stage cutover. If the user has changed the migration
    // method, the journal entries of the previous method can make the cutover look done.
    stage: "every",
    hazard: {
      ids: ["H2", "F19"],
      loss: "the old store's files have been moved away and nothing fills the new store, so the run succeeds but OpenBao has no secrets",
    },
    severity: "block",
    waivable: false,
    examines: "whether the config key carry has changed since step set-aside moved the old store",
    judge: ({ journal, method }) => {
      const expected = "the same migration method with which the old store's files were moved away";
      return judgeObserved(journal, expected, () => {
        const migration = migrationIn({ journal });
        const movedNothing = migration.step("set-aside").all.findLast(({ observed }) => observed.moved === 0);
        if (migration.after(movedNothing).step("set-aside").starts.length === 0)
          return notApplicable("the old store's files have not been moved away");
        if (migration.recorded.phase.name === "landed")
          return notApplicable("the migration has completed stage land");
        const [fromSource, reseeds] = [
          migration.step("final-snapshot").result,
          migration.step("reseed-check").result,
        ];
        const began = fromSource ? "restore" : reseeds ? "reseed" : "restore, with snapshot.from: file";
        const found = `the config selects the migration method "${method.name}", but the store was set aside by carry: ${began}`;
        // The snapshot with the old server's last writes can only be taken before the old store's files are
        // moved away.
        const fits = method.startsEmpty && (!method.finalSnapshot || fromSource);
        return fits
          ? pass(method.name, expected)
          : fail(found, expected, [
              `Set the config back to the migration method that began the migration. To roll back instead, see ${docsPath("data-paths.md#rolling-back")}.`,
              setConfig(
                began === "restore" || began === "reseed"
                  ? { carry: began }
                  : { carry: "restore", "snapshot.from": "file" },
              ),
            ]);
      });
    },
    remedy: `Set the config key carry back to the migration method that the finding names. To roll back instead, see ${docsPath("data-paths.md#rolling-back")}.`,
  },
  {
    id: "reseed-templates",
    stage: "backup",
    hazard: {
      ids: ["F94"],
      loss: "the new store stays empty, because a Job that should fill it does not exist",
    },
    severity: "block",
    waivable: false,
    examines: "the names of the CronJobs and Jobs in the namespace",
    judge: (state, { reseed }) => {
      const expected = "each CronJob and Job that the config key reseed.jobs names to fill the new store";
      if (!state.method.makesNewKeys || isDataMigrated(state))
        return notApplicable("no new, empty store has to be filled by your Jobs");
      return judgeObserved(state.cronJobs, expected, (cronJobs) =>
        judgeObserved(state.jobs, expected, (jobs) => {
          const existing = { CronJob: cronJobs.map((one) => one.name), Job: jobs.map((one) => one.name) };
          const wanted = reseed?.jobs ?? [];
          const hasSavedCopy = (one: string) => existing.Job.includes(copyName(one));
          return failIfAny(
            wanted
              .filter(
                (one) =>
                  !existing[one.kind].includes(one.name) && !(one.kind === "Job" && hasSavedCopy(one.name)),
              )
              .map((one) => `no ${one.kind} "${one.name}"`),
            amount(wanted.length, "template"),
            expected,
          );
        }),
      );
    },
    remedy: [
      "Correct the names in the config key reseed.jobs. This lists what exists:",
      kubectl(["get", "cronjobs,jobs"]),
    ],
  },
  // See Kubernetes documentation, Secrets: immutable ones can only be deleted and created again.
  {
    id: "reseed-key-secret",
    stage: "cutover",
    hazard: { ids: ["F25"], loss: "the server is stopped, and then its new keys cannot be stored" },
    severity: "block",
    waivable: false,
    examines: "whether the key Secret is immutable",
    judge: (state) => {
      const expected = "a key Secret that is not immutable, so that the new keys can be stored";
      if (!state.method.makesNewKeys) return notApplicable("this migration method does not create new keys");
      if (hasNewKeys(state)) return notApplicable("the key Secret already contains the new keys");
      return judgeObserved(state.keySecret, expected, ({ immutable }) =>
        immutable ? fail("the key Secret is immutable", expected) : pass("not immutable", expected),
      );
    },
    remedy: ({ keySecret }) =>
      `Copy the Secret ${keySecret.name} under another name. Then delete it, and create it again with the same keys but without immutable: true.`,
  },
  // See docs/data-paths.md, One init.
  {
    id: "init-claim",
    stage: "cutover",
    hazard: {
      ids: ["F5", "F19"],
      loss: "the journal is lost, so the program would mistake the new store that it has filled for the old store, and stop it",
    },
    severity: "block",
    waivable: false,
    examines: `whether the journal records that the old store was moved away (step set-aside), if the ConfigMap ${CLAIM_NAME} records that a new store was initialised`,
    judge: (state) => {
      const expected = `no ConfigMap ${CLAIM_NAME}, or a journal that records the migration which created it`;
      if (!state.method.startsEmpty)
        return notApplicable("this migration method does not initialise a new store");
      return judgeObserved(state.initClaim, expected, (claimState) =>
        judgeObserved(state.journal, expected, (entries) => {
          // A rollback sets the ConfigMap's state to "not-made" (no new store was initialised), and starts a
          // new journal.
          if (claimState === undefined || claimState === "not-made")
            return pass(claimState ?? "no such ConfigMap", expected);
          return recordsOf(entries).step("set-aside").hasRun
            ? pass(`${claimState}, by the migration in the journal`, expected)
            : fail(
                `the ConfigMap ${CLAIM_NAME} says "${claimState}", but the journal has no step set-aside`,
                expected,
              );
        }),
      );
    },
    remedy: `Restore the ConfigMap ${JOURNAL_NAME} from a backup. Delete the ConfigMap ${CLAIM_NAME} only if you also want to replace the store that is running now.`,
  },
  // See openbao-helm values.yaml (its default names nobody); NVIDIA/nvcf#820; openbao/openbao#2975.
  {
    id: "raft-join",
    stage: "replicas",
    hazard: {
      ids: ["I29", "I30"],
      loss: "a follower starts but never joins, because its config names no leader, or names a Service that may pick any pod",
    },
    severity: "block",
    waivable: true,
    followersOnly: true,
    examines: "retry_join in the rendered server config, if the server is already on Raft",
    judge: (state, config) => {
      const { method, release, serverConfig } = state;
      const first = `${config.release}-0`;
      const expected = `retry_join with leader_api_addr of ${first}.${headlessService(config.release)}, or ${AUTO_JOIN}`;
      if (method.copiesEntries) return notApplicable(WRITES_JOINS);
      if (cutoverIsUnderWay(state)) return notApplicable("the cutover is in progress");
      return judgeExisting(release, "the release", expected, ({ mode }) => {
        if (mode !== "raft" && !method.keepsStore) return notApplicable(WRITES_JOINS);
        return judgeObserved(serverConfig, expected, (server) => {
          if (getsClusterValues(state) && server?.hasEditableStorage === true)
            return notApplicable(WRITES_JOINS);
          if (server?.joins === undefined) return unclear("no Raft config was found", expected);
          const found = `retry_join names ${shortList(server.joins) || "nobody"}`;
          if (server.joins.some((host) => leadsToFirst(host, config.release))) return pass(found, expected);
          return server.joins.includes("?") ? unclear(found, expected) : fail(found, expected);
        });
      });
    },
    remedy: (config) => [
      `Add these blocks to the storage block of the server config, which is normally in ${VALUES.raftConfig}:`,
      {
        snippet: Array.from(
          { length: config.replicas },
          (_, n) =>
            `retry_join { leader_api_addr = "${config.tls === undefined ? "http" : "https"}://${podHost(config.release, n)}:8200" }`,
        ),
      },
      keepRest(VALUES.raftConfig),
      applyValues(config),
    ],
  },
  // See openbao-helm values.yaml (clusterAddr, setNodeId).
  {
    id: "raft-node-names",
    stage: "cutover",
    hazard: {
      ids: ["I15"],
      loss: "followers join with the same node id, or replace the first node, and the migration cannot continue",
    },
    severity: "block",
    waivable: true,
    examines:
      "the Raft node's id and address, and node_id in the rendered server config, if the server is already on Raft",
    judge: (state, config) => {
      const pod = `${config.release}-0`;
      const expected = `${pod} as the node's id or in its address, and an id of its own for each pod`;
      const { method, serverConfig, statefulSet, token } = state;
      if (method.copiesEntries || method.fromSnapshotFile)
        return notApplicable("this migration method does not start from a running Raft server");
      if (cutoverIsUnderWay(state)) return notApplicable("the cutover is in progress");
      return withServer(state, expected, ({ storageType }) => {
        if (storageType !== "raft") return notApplicable("this program sets the node ids itself");
        return judgeObserved(token, expected, ({ peers }) =>
          judgeObserved(peers, expected, (list) => {
            const server = valueOr(serverConfig, undefined);
            const setsNodeId = valueOr(statefulSet, undefined)?.setsNodeId === true;
            const { nodeId: id } = server ?? {};
            const isRemoved = method.keepsStore && server?.hasEditableStorage === true;
            if (id !== undefined && !dependsOnPod(id) && !setsNodeId && !isRemoved)
              return fail(`node_id "${id}" for every pod`, expected, removeNodeId(state, config, id));
            // The migration methods restore and reseed create a new store, which gets its id and address from the chart.
            const node = peerOf(list, pod);
            const nextId = setsNodeId ? pod : dependsOnPod(id) ? id?.replaceAll("HOSTNAME", pod) : undefined;
            if (method.keepsStore && node !== undefined && (nextId ?? node.nodeId) !== node.nodeId)
              return fail(
                `node ${node.nodeId} would have the id ${nextId} after its next restart`,
                expected,
                [
                  `Do not restart the server, because it could never lead with another id. Undo that change of ${setsNodeId ? VALUES.setNodeId : "node_id"}.`,
                  applyValues(config),
                ],
              );
            return failIfAny(
              method.keepsStore && node === undefined
                ? list.map(({ nodeId, address }) => `node ${nodeId} at ${address}`)
                : [],
              list.map(({ address }) => address).join(", "),
              expected,
            );
          }),
        );
      });
    },
    remedy: [
      `The other nodes cannot reach this address. Leave ${VALUES.clusterAddr} at the chart's default, and migrate through a snapshot:`,
      setConfig({ carry: "restore" }),
    ],
  },
];

/** OpenBao reads the file node-id, byte for byte, if neither its environment nor its config names the node. */
function removeNodeId(state: ClusterState, config: MigrationConfig, id: string): RemedyPart[] {
  const folder = valueOr(state.serverConfig, undefined)?.storePath ?? "/openbao/data";
  const script = 'printf %s "$0" > "$1/node-id"';
  return [
    "First save the id on the node's data volume, so that the node keeps it:",
    kubectl(["exec", `${config.release}-0`, "--", "sh", "-c", script, id, folder]),
    "Then remove any node_id from the storage block of the server config.",
    applyValues(config),
  ];
}
