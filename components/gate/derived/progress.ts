// Derives the state of the migration from what the gate has read, and names the cases of it that checks ask about.
import type { PodView } from "../../cluster/readWorkload.ts";
import { reaches, type Stage, type MigrationConfig } from "../../config/configSchema.ts";
import { valueOr } from "../read/observed.ts";
import { openRaftPorts } from "./raftPorts.ts";
import type { NodeStatus } from "../read/server/readOpenBao.ts";
import type { ClusterState } from "../read/clusterState.ts";
import { deriveState } from "../../run/state/deriveState.ts";
import { isDone, type MigrationState, oldServerIn } from "../../run/state/migrationState.ts";
import { activePod } from "../read/server/readServers.ts";
import { type StepEntry, type StepRecords, recordsOf } from "../../cluster/stepRecords.ts";

/** Returns the status of the first server, `<release>-0`, or undefined if it did not answer. */
export function server0(state: Pick<ClusterState, "servers">): NodeStatus | undefined {
  const first = Object.keys(state.servers).find((pod) => pod.endsWith("-0"));
  const status = first === undefined ? undefined : state.servers[first];
  return status?.known === true ? status.value : undefined;
}

/** The `status` command reads neither the release nor anything that needs a token. */
export type StateSources = Pick<ClusterState, "journal"> &
  Partial<
    Pick<ClusterState, "method" | "statefulSet" | "pods" | "servers" | "release" | "token" | "replicas">
  >;

/** Most checks ask for the state, which takes many passes over the journal. */
const states = new WeakMap<StateSources, MigrationState>();

/** Returns the state of the migration. It is derived once for each reading of the cluster. */
export function migrationIn(read: StateSources): MigrationState {
  return states.getOrInsertComputed(read, () => {
    const { servers = {}, pods, statefulSet, release } = read;
    return deriveState(valueOr(read.journal, []), {
      method: read.method,
      replicas: read.replicas,
      wantedPods: statefulSet && valueOr(statefulSet, undefined)?.replicas,
      firstPod: pods && pod0({ pods }),
      firstServer: server0({ servers })?.seal,
      stores: Object.values(servers).flatMap((one) => (one.known ? one.value.seal : [])),
      hasActiveServer: activePod(servers) !== undefined,
      isPaused: release && valueOr(release, undefined)?.pausedByUs,
      hasAllVoters: hasAllVoters(read),
    });
  });
}

/** Returns what the steps have recorded, for code that needs nothing else of the state. */
export function recordsIn(journal: ClusterState["journal"]): StepRecords {
  return recordsOf(valueOr(journal, []));
}

export function pod0({ pods }: Pick<ClusterState, "pods">): PodView | undefined {
  return valueOr(pods, []).find(({ ordinal }) => ordinal === 0);
}

/** Returns true if the data is on Raft, whether or not a server answers. */
export function isDataMigrated(state: ClusterState): boolean {
  return migrationIn(state).isOnRaft;
}

/** Returns true if a server has opened the old store after the cutover, without a rollback by this program. */
export function isBackOnOldStore(state: StateSources): boolean {
  const { phase } = migrationIn(state);
  return phase.name === "on-raft" && phase.history === "reverted";
}

/** Returns true once stage land has begun to make the migration permanent. The stage may not be complete yet. */
export function hasLanded(state: StateSources): boolean {
  return migrationIn(state).phase.name === "landed";
}

/** Returns true if the cutover has paused the release, and has not taken the old server down. The next run repeats all checks. */
export function isPausedBeforeStop(state: ClusterState): boolean {
  return oldServerIn(migrationIn(state).phase) === "paused";
}

/** Returns true from when the old server stops until the first server is unsealed on Raft. */
export function cutoverIsUnderWay(state: ClusterState): boolean {
  const { phase } = migrationIn(state);
  return phase.name === "switching" && phase.server === "stopped";
}

/** Returns true while the cutover is under way, and once the data is on Raft. */
export function hasLeftOldStore(state: ClusterState): boolean {
  return isDataMigrated(state) || cutoverIsUnderWay(state);
}

/** The values and the server's ConfigMap differ in this while an apply is unfinished, in either direction. */
export function selectsRaft({ release, renderedStorage }: ClusterState): boolean {
  return valueOr(release, undefined)?.mode === "raft" || valueOr(renderedStorage, undefined) === "raft";
}

/** Returns true if the cutover's values for Raft are applied, and the old server still runs on the old storage. */
export function hasValuesAheadOfStop(state: ClusterState): boolean {
  const { phase } = migrationIn(state);
  return (
    phase.name === "switching" && phase.server === "old" && state.method.copiesEntries && selectsRaft(state)
  );
}

/**
 * Returns true once the cutover has paused the release, and stays true after stage land.
 */
export function migrationHasBegun(state: ClusterState): boolean {
  return oldServerIn(migrationIn(state).phase) !== "untouched";
}

/**
 * Returns true once the cutover has stopped the old server, and stays true after stage land. Checks use it so
 * that a precondition of the stop does not block a migration that is past it.
 */
export function isPastOldServer(state: ClusterState): boolean {
  return oldServerIn(migrationIn(state).phase) === "gone";
}

export function willStopServer(state: ClusterState): boolean {
  return !state.method.keepsStore && !isDataMigrated(state) && !isPastOldServer(state);
}

/** Returns true if the cutover has stopped the old server, even if its run died before it could record that. */
export function hasStopped(state: ClusterState): boolean {
  return migrationIn(state).step("stop").hasStarted && isPastOldServer(state);
}

/**
 * Returns true while OpenBao is unavailable because the cutover has stopped the server or has not unsealed it
 * yet.
 */
export function isDown(state: ClusterState): boolean {
  return cutoverIsUnderWay(state) && server0(state)?.seal.sealed !== false;
}

/**
 * Returns true if this run ends an outage that the program has begun, or only records that the cluster has
 * ended it. Anybody must be able to start such a run, without a token or the files of the first operator.
 */
export function endsOutage(
  state: ClusterState,
  { stage, rollback }: Pick<MigrationConfig, "stage" | "rollback">,
): boolean {
  if (isDown(state)) return true;
  const { outage } = migrationIn(state);
  if (rollback !== false) return outage !== undefined;
  return outage?.of === "cutover" && !isPausedBeforeStop(state) && reaches("cutover", stage);
}

/**
 * Returns true once a migration that starts with an empty store (reseed) has initialised the new store and
 * written the new keys to the key Secret.
 */
export function hasNewKeys(state: ClusterState): boolean {
  return state.method.makesNewKeys && migrationIn(state).step("init").isDone;
}

/**
 * Returns true if the replica count has been raised but not all nodes are voters yet. Followers may be sealed
 * during that time.
 */
export function replicasAreUnderWay(state: ClusterState): boolean {
  const set = valueOr(state.statefulSet, undefined);
  const { isOnRaft, completed } = migrationIn(state);
  const isPast = isDone(completed, "replicas") || replicasWereAdded(state, state.replicas);
  return isOnRaft && (set?.replicas ?? 0) > 1 && !isPast;
}

/** Returns the entry with which the last follower became a voter. Before that, and in a rollback, there is none. */
function lastJoin(state: StateSources, replicas: number): StepEntry | undefined {
  const { rollback, step } = migrationIn(state);
  return rollback.isUnderWay
    ? undefined
    : step(replicas === 1 ? "apply-replicas" : `follower-${replicas - 1}`).outcomes[0];
}

/** Returns true if the step of the last follower has passed. The remaining steps of stage replicas unseal no server. */
export function followersHaveJoined(state: StateSources, replicas: number): boolean {
  return lastJoin(state, replicas) !== undefined;
}

/**
 * Returns true if the journal shows that stage replicas has added this many servers. A voter that is missing
 * afterwards is a fault, and does not mean that the stage is still under way.
 */
export function replicasWereAdded(state: StateSources, replicas: number): boolean {
  const joined = lastJoin(state, replicas);
  return (
    joined !== undefined &&
    (replicas === 1 || migrationIn(state).after(joined).step("apply-replicas").hasPassed)
  );
}

/**
 * Returns true while step seal-migration restarts the servers with a new seal. During that time a server may
 * be sealed, or unable to reach its key, until the step unseals it.
 */
export function sealIsChanging(state: StateSources): boolean {
  return migrationIn(state).step("seal-migration").isUnfinished;
}

/** Returns true if a run has ended in step failover-drill, which restarts the standbys in turn. */
export function standbysAreRestarting(state: StateSources): boolean {
  return migrationIn(state).step("failover-drill").isUnfinished;
}

/**
 * Returns the last stage whose checks no longer apply. The checks of stage cutover are about the old server, so
 * they end as soon as the data is on Raft. Until then, closed Raft ports bring back those of stage network.
 */
export function observedStage(state: ClusterState): Stage | "none" {
  const { isOnRaft, completed } = migrationIn(state);
  if (isOnRaft) return isDone(completed, "cutover") ? completed : "cutover";
  if (!openRaftPorts(state).open) return "none";
  return isDone(completed, "backup") ? "backup" : "network";
}

/** Returns true if the checks of this stage no longer apply. */
export function isPastStage(state: ClusterState, stage: Stage): boolean {
  return isDone(observedStage(state), stage);
}

/**
 * Returns true if every replica of the StatefulSet is a Raft voter, and there are at least three replicas (or
 * one, if the config asks for a single node).
 */
function hasAllVoters(state: StateSources): boolean {
  const wanted = (state.statefulSet && valueOr(state.statefulSet, undefined)?.replicas) ?? 0;
  const token = state.token && valueOr(state.token, undefined);
  const peers = token === undefined ? [] : valueOr(token.peers, []);
  return wanted >= Math.min(3, state.replicas ?? 3) && peers.filter((peer) => peer.voter).length === wanted;
}
