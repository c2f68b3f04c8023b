// Applies the phase (run/state/deriveState.ts) to what the gate has read, and answers the questions that checks ask about it.
import { isEntryOf, isForward, type JournalEntry } from "../../cluster/journal.ts";
import type { PodView } from "../../cluster/readWorkload.ts";
import { reaches, type Stage, type MigrationConfig } from "../../config/configSchema.ts";
import { valueOr } from "../read/observed.ts";
import { openRaftPorts } from "./raftPorts.ts";
import type { NodeStatus } from "../read/server/readOpenBao.ts";
import type { ClusterState } from "../read/clusterState.ts";
import { isDone, phaseOf, type Phase } from "../../run/state/deriveState.ts";

/** Returns the status of the first server, `<release>-0`, or undefined if it did not answer. */
export function server0(state: Pick<ClusterState, "servers">): NodeStatus | undefined {
  const first = Object.keys(state.servers).find((pod) => pod.endsWith("-0"));
  const status = first === undefined ? undefined : state.servers[first];
  return status?.known === true ? status.value : undefined;
}

/** The `status` command reads neither the release nor anything that needs a token. */
type PhaseSources = Pick<ClusterState, "journal" | "method" | "statefulSet" | "pods" | "servers"> &
  Partial<Pick<ClusterState, "release" | "token" | "replicas">>;

/** Most checks ask for the phase, which takes many passes over the journal. A frozen state keeps its phase. */
const phases = new WeakMap<PhaseSources, Phase>();

export function phaseIn(state: PhaseSources): Phase {
  const known = phases.get(state);
  if (known !== undefined) return known;
  const phase = phaseOf(valueOr(state.journal, []), {
    method: state.method,
    replicas: state.replicas,
    firstPod: pod0(state),
    stores: Object.values(state.servers).flatMap((one) => (one.known ? one.value.seal : [])),
    isPaused: state.release && valueOr(state.release, undefined)?.pausedByUs,
    hasAllVoters: hasAllVoters(state),
  });
  if (Object.isFrozen(state)) phases.set(state, phase);
  return phase;
}

export function pod0({ pods }: Pick<ClusterState, "pods">): PodView | undefined {
  return valueOr(pods, []).find(({ ordinal }) => ordinal === 0);
}

/**
 * Returns true if the StatefulSet is scaled to 0, or step rollback-stop has ended since the last step of the migration.
 * If the cutover has restarted the server and not unsealed it, that step only has to have begun.
 */
export function isStoppedByRun({ journal, statefulSet }: PhaseSources): boolean {
  const entries = valueOr(journal, []);
  const isInCutover = phaseOf(entries).copiesInPod && !entries.some(isEntryOf("unseal-0", "done", "found"));
  const stop = entries.findLastIndex(isEntryOf("rollback-stop", isInCutover ? "act" : "done", "found"));
  return valueOr(statefulSet, undefined)?.replicas === 0 || stop > entries.findLastIndex(isForward);
}

/** Returns true if the data is on Raft, whether or not a server answers. */
export function isDataMigrated(state: ClusterState): boolean {
  return phaseIn(state).isOnRaft;
}

/** Returns true if a server has opened a file storage after the cutover, without a rollback by this program. */
export function isBackOnFileStorage(state: PhaseSources): boolean {
  const { name, isOnRaft, isRollingBack } = phaseIn(state);
  return name === "on-raft" && !isOnRaft && !isRollingBack;
}

/** Returns true once stage land has begun to make the migration permanent. The stage may not be complete yet. */
export function hasLanded(state: PhaseSources): boolean {
  return phaseIn(state).name === "landed";
}

/**
 * Returns true if the cutover has paused the release, and has not taken the old server down. That can last for
 * days, for example while the user's Helm values wait for their merge, so the next run repeats all checks.
 */
export function isPausedBeforeStop(state: ClusterState): boolean {
  const { name, isOnRaft } = phaseIn(state);
  if (name !== "switching" || isOnRaft) return name === "paused";
  const journal = valueOr(state.journal, []);
  const pod = pod0(state);
  const isKept = valueOr(state.statefulSet, undefined)?.replicas === 1 && pod?.terminating === false;
  const runs = isKept && (pod.ready || server0(state) !== undefined);
  return runs && journal.some(isEntryOf("pause")) && !journal.some(isEntryOf("stop", "done", "found"));
}

/**
 * Returns true from when the old server stops until the first server is unsealed on Raft. Checks must not
 * prolong that outage, so "switching" is the one phase in which the server's health decides whether they apply.
 */
export function cutoverIsUnderWay(state: ClusterState): boolean {
  const { name, isOnRaft } = phaseIn(state);
  const paused = valueOr(state.release, undefined)?.pausedByUs === true;
  const one = (valueOr(state.statefulSet, undefined)?.replicas ?? 1) <= 1;
  const isOver = isOnRaft && server0(state)?.seal.sealed === false;
  return name === "switching" && paused && one && !isPausedBeforeStop(state) && !isOver;
}

/** Returns true while the cutover is under way, and once the data is on Raft. */
export function hasLeftOldStore(state: ClusterState): boolean {
  return isDataMigrated(state) || cutoverIsUnderWay(state);
}

/** The values and the server's ConfigMap differ in this while an apply is unfinished, in either direction. */
export function selectsRaft({ release, renderedStorage }: ClusterState): boolean {
  return valueOr(release, undefined)?.mode === "raft" || valueOr(renderedStorage, undefined) === "raft";
}

/** Returns true if the cutover's values for Raft are applied, and the old server still runs on file storage. */
export function hasValuesAheadOfStop(state: ClusterState): boolean {
  const isApplied = state.method.fromFileStorage && selectsRaft(state);
  return isApplied && phaseIn(state).name === "switching" && isPausedBeforeStop(state);
}

/**
 * Returns true once the cutover has paused the release, and stays true after stage land.
 */
export function migrationHasBegun(state: ClusterState): boolean {
  return (
    phaseOf(valueOr(state.journal, [])).name !== "preparing" ||
    valueOr(state.release, undefined)?.pausedByUs === true
  );
}

/**
 * Returns true once the cutover has stopped the old server, and stays true after stage land. Checks use it so
 * that a precondition of the stop does not block a migration that is past it.
 */
export function isPastOldServer(state: ClusterState): boolean {
  return migrationHasBegun(state) && !isPausedBeforeStop(state);
}

export function willStopServer(state: ClusterState): boolean {
  return !state.method.keepsStore && !isDataMigrated(state) && !isPastOldServer(state);
}

/** Returns true if the cutover has stopped the old server, even if its run died before it could record that. */
export function hasStopped(state: ClusterState): boolean {
  return valueOr(state.journal, []).some(isEntryOf("stop", "act", "done")) && isPastOldServer(state);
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
  const { outage } = phaseIn(state);
  if (rollback !== false) return outage !== undefined;
  return outage?.of === "cutover" && !isPausedBeforeStop(state) && reaches("cutover", stage);
}

/**
 * Returns true once a migration that starts with an empty store (reseed) has initialised the new store and
 * written the new keys to the key Secret.
 */
export function hasNewKeys({ method, journal }: ClusterState): boolean {
  const made = valueOr(journal, []).some(isEntryOf("init", "done"));
  return method.makesNewKeys && made;
}

/**
 * Returns true if the replica count has been raised but not all nodes are voters yet. Followers may be sealed
 * during that time.
 */
export function replicasAreUnderWay(state: ClusterState): boolean {
  const set = valueOr(state.statefulSet, undefined);
  const { isOnRaft, completed } = phaseIn(state);
  const isPast = isDone(completed, "replicas") || replicasWereAdded(state, state.replicas);
  return isOnRaft && (set?.replicas ?? 0) > 1 && !isPast;
}

/** Returns the journal's entries since the last follower became a voter. Before that, and in a rollback, there are none. */
function sinceLastFollower(
  { journal }: Pick<ClusterState, "journal">,
  replicas: number,
): readonly JournalEntry[] {
  const entries = valueOr(journal, []);
  const step = replicas === 1 ? "apply-replicas" : (`follower-${replicas - 1}` as const);
  const joined = entries.findIndex(isEntryOf(step, "done", "found"));
  return joined < 0 || phaseOf(entries).isRollingBack ? [] : entries.slice(joined);
}

/** Returns true if the step of the last follower has passed. The remaining steps of stage replicas unseal no server. */
export function followersHaveJoined(state: Pick<ClusterState, "journal">, replicas: number): boolean {
  return sinceLastFollower(state, replicas).length > 0;
}

/**
 * Returns true if the journal shows that stage replicas has added this many servers. A voter that is missing
 * afterwards is a fault, and does not mean that the stage is still under way.
 */
export function replicasWereAdded(state: Pick<ClusterState, "journal">, replicas: number): boolean {
  return sinceLastFollower(state, replicas).some(isEntryOf("apply-replicas", "done", "found"));
}

/**
 * Returns true while step seal-migration restarts the servers with a new seal. During that time a server may
 * be sealed, or unable to reach its key, until the step unseals it.
 */
export function sealIsChanging(state: Pick<ClusterState, "journal">): boolean {
  return isUnfinished(state, "seal-migration");
}

/** Returns true if a run has ended in step failover-drill, which restarts the standbys in turn. */
export function standbysAreRestarting(state: Pick<ClusterState, "journal">): boolean {
  return isUnfinished(state, "failover-drill");
}

function isUnfinished(
  state: Pick<ClusterState, "journal">,
  step: "seal-migration" | "failover-drill",
): boolean {
  const entries = valueOr(state.journal, []);
  const ended = entries.findLastIndex(isEntryOf(step, "done", "found"));
  return entries.slice(ended + 1).some(isEntryOf(step, "act"));
}

/**
 * Returns the last stage whose checks no longer apply. The checks of stage cutover are about the old server, so
 * they end as soon as the data is on Raft. Until then, closed Raft ports bring back those of stage network.
 */
export function observedStage(state: ClusterState): Stage | "none" {
  const { isOnRaft, completed } = phaseIn(state);
  if (isOnRaft) return isDone(completed, "cutover") ? completed : "cutover";
  if (!openRaftPorts(state).open) return "none";
  return isDone(completed, "backup") ? "backup" : "network";
}

/** Returns true if the checks of this stage no longer apply. */
export function isPastStage(state: ClusterState, stage: Stage): boolean {
  return isDone(observedStage(state), stage);
}

export { isDone };

/**
 * Returns true if every replica of the StatefulSet is a Raft voter, and there are at least three replicas (or
 * one, if the config asks for a single node).
 */
function hasAllVoters(state: PhaseSources): boolean {
  const wanted = valueOr(state.statefulSet, undefined)?.replicas ?? 0;
  const token = state.token && valueOr(state.token, undefined);
  const peers = token === undefined ? [] : valueOr(token.peers, []);
  return wanted >= Math.min(3, state.replicas ?? 3) && peers.filter((peer) => peer.voter).length === wanted;
}
