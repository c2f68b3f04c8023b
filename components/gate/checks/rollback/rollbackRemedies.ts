// Remedies for an interrupted rollback. None of them switches a rollback that keeps writes to a mode that
// discards them.
import { textsAt } from "../../../cluster/fields.ts";
import { ONE_NODE_END } from "../../../cluster/journal.ts";
import { kubectl, rollback } from "../../../config/commands.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import type { RemedyPart } from "../../../config/remedy.ts";
import type { RollbackMode } from "../../../config/rollbackMode.ts";
import { isDataMigrated, migrationIn } from "../../derived/progress.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { valueOr } from "../../read/observed.ts";
import { startsOn, unsealServer } from "../shared/remedyParts.ts";
import { FOLLOWER_STEPS } from "../../../cluster/stepIds.ts";
import type { MigrationState } from "../../../run/state/migrationState.ts";

const FINISH: Readonly<Record<RollbackMode, string>> = {
  "keep-writes": "Finish the rollback. It returns to the old storage and keeps every write:",
  "one-node": "Finish the rollback. It returns to one node on Raft and keeps every write:",
  "discard-writes":
    "Finish the rollback. It returns to the old store as it was at the cutover, and Raft's files stay on the volumes:",
};

/** Returns the instructions to finish the rollback in the mode in which it began. */
export function finishRollback(migration: MigrationState): RemedyPart[] {
  const rollbackMode = migration.rollback.mode;
  return [FINISH[rollbackMode], rollback(rollbackMode)];
}

/**
 * Returns the remedy for a user who runs a migration stage during an unfinished rollback: finish the
 * rollback, or cancel it if that is still possible.
 */
export function leaveRollback(state: ClusterState, config: MigrationConfig): RemedyPart[] {
  const migration = migrationIn(state);
  if (migration.rollback.cancellable === "never" || !raftHasStore(state)) return finishRollback(migration);
  const start = startRaft(state, config);
  if (migration.rollback.mode !== "discard-writes")
    return [...finishRollback(migration), "Or cancel the rollback and stay on Raft.", ...start];
  return [
    "The unfinished rollback would discard what was written on Raft, but it has not done so yet. It is cancelled once OpenBao is available on Raft again. You can then continue the migration or choose a rollback mode.",
    ...start,
  ];
}

/** Returns the remedy for followers that are voters and have data, but whose pods were scaled away. */
export function scaledDownRemedy(state: ClusterState, config: MigrationConfig): RemedyPart[] {
  return migrationIn(state).rollback.isUnderWay ? leaveRollback(state, config) : startRaft(state, config);
}

/**
 * Returns the remedy for followers' PersistentVolumeClaims that are left from an earlier attempt. If a
 * rollback was interrupted, finishing it is enough, because its last steps move the old Raft files on those
 * volumes out of the way.
 */
export function leftoversRemedy(state: ClusterState, claims: readonly string[]): RemedyPart[] {
  const migration = migrationIn(state);
  if (migration.rollback.isUnderWay)
    return ["Finish or cancel the rollback first, as its own finding describes."];
  const afterOneNode = isDataMigrated(state) && migration.step(ONE_NODE_END).hasRun;
  const isBackOnFileStorage =
    state.method.copiesEntries && !isDataMigrated(state) && !migration.step("pause").hasRun;
  return [
    ...(afterOneNode || isBackOnFileStorage
      ? [
          "If an interrupted rollback left these claims, finish it. It keeps every write:",
          rollback(afterOneNode ? "one-node" : "keep-writes"),
        ]
      : []),
    "If you are sure that they contain nothing that you need, or you have a copy of it, delete them:",
    kubectl(["delete", "pvc", ...claims]),
  ];
}

/**
 * Returns the instructions to start and unseal the stopped Raft servers. If they might not start on their
 * Raft store, returns a warning not to start them instead.
 */
export function startRaft(state: ClusterState, config: MigrationConfig): RemedyPart[] {
  if (!raftHasStore(state) || !startsOn(state, "raft"))
    return [
      "Do not start the servers yet: they might not start on the Raft store. Make sure that the Helm values for Raft are applied, and run the preview again.",
    ];
  const { step } = migrationIn(state);
  const stop = step("rollback-stop").starts[0];
  const hadFollowers = step(FOLLOWER_STEPS).hasRun;
  const count = textsAt(stop?.observed, "pods").length || (hadFollowers ? config.replicas : 1);
  const isScaledDown = (valueOr(state.statefulSet, undefined)?.replicas ?? 0) < count;
  return [
    ...(isScaledDown
      ? ["Start the servers again:", kubectl(["scale", "statefulset", config.release, `--replicas=${count}`])]
      : []),
    "Unseal each server that stays sealed:",
    ...Array.from({ length: count }, (_, ordinal) => unsealServer(config, ordinal)),
  ];
}

/** Returns true if the data was migrated to Raft, or a pod may have copied it unwatched, and no rollback can have moved Raft's files since then. */
function raftHasStore(state: ClusterState): boolean {
  const [{ method }, migration] = [state, migrationIn(state)];
  const hasArrived =
    method.keepsStore ||
    migration.copiesInPod ||
    migration.step("roll").hasRun ||
    migration.step(method.readyBy).isDone;
  const swaps = migration.step("rollback-swap").all;
  return hasArrived && (swaps.length === 0 || migration.rollback.cancellable !== "never");
}
