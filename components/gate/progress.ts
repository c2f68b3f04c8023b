import { isEntryOf } from "../cluster/journal";
import { STAGES, type Stage } from "../config/configSchema";
import { isMigrated } from "../run/isMigrated";
import { planSteps } from "../run/plan";
import { rollbackState } from "../run/rollbackState";
import { repeatsForMoreNodes } from "./growth";
import { valueOr } from "./read/observed";
import { openRaftPorts } from "./raftPorts";
import type { NodeStatus } from "./read/readOpenBao";
import type { ClusterState } from "./read/clusterState";

/** The server `<release>-0`, when it answered. */
export function server0(snapshot: Pick<ClusterState, "servers">): NodeStatus | undefined {
  const first = Object.keys(snapshot.servers).find((pod) => pod.endsWith("-0"));
  const status = first === undefined ? undefined : snapshot.servers[first];
  return status?.known === true ? status.value : undefined;
}

/**
 * True if the data is on Raft, so that no step from before the cutover may run any more. An empty Raft server is not
 * initialised; a follower is initialised only after it has met the leader. If the source was on Raft already, the
 * journal says whether it has moved.
 */
export function hasMoved(snapshot: ClusterState): boolean {
  if (!snapshot.pods.known) return recordedStage(snapshot) !== undefined;
  const journal = valueOr(snapshot.journal, []);
  const done = (step: string) => journal.some(isEntryOf(step, "done"));
  return Object.values(snapshot.servers).some(
    (status) => status.known && isMigrated(snapshot.path, status.value.seal, done),
  );
}

/**
 * True between the pause of the HelmRelease by this program and the first unsealed answer of Raft: the server is
 * down, or sealed, on purpose.
 */
export function cutoverIsUnderWay(snapshot: ClusterState): boolean {
  const paused = valueOr(snapshot.release, undefined)?.pausedByUs === true;
  const one = (valueOr(snapshot.statefulSet, undefined)?.replicas ?? 1) <= 1;
  return paused && one && !(hasMoved(snapshot) && server0(snapshot)?.seal.sealed === false);
}

/** True from the first pause on, also after landing: what only a new move has to get right must not stop this one. */
export function moveHasBegun({ release, journal }: ClusterState): boolean {
  const paused = valueOr(journal, []).some(isEntryOf("pause", "done"));
  return paused || valueOr(release, undefined)?.pausedByUs === true;
}

/** True while no client is served, since the cutover has stopped the server or not unsealed it yet. */
export function isDown(snapshot: ClusterState): boolean {
  return cutoverIsUnderWay(snapshot) && server0(snapshot)?.seal.sealed !== false;
}

/** True once a reseed has put its new keys into the key Secret. */
export function newKeysAreMade({ path, journal }: ClusterState): boolean {
  const made = valueOr(journal, []).some(isEntryOf("init", "done"));
  return path.makesNewKeys && made;
}

/** True once the replica count was raised: followers may be sealed or not yet voters while the program works on them. */
export function replicasAreUnderWay(snapshot: ClusterState): boolean {
  const set = valueOr(snapshot.statefulSet, undefined);
  return hasMoved(snapshot) && (set?.replicas ?? 0) > 1 && !hasQuorumOfAll(snapshot);
}

/** True from the first restart with a new seal to the last: a server may be sealed, or not reach its key, until its step opens it. */
export function sealIsChanging(snapshot: Pick<ClusterState, "journal">): boolean {
  const entries = valueOr(snapshot.journal, []);
  const ended = entries.findLastIndex(isEntryOf("seal-migration", "done", "found"));
  return entries.slice(ended + 1).some(isEntryOf("seal-migration", "act"));
}

/** The furthest stage that is done, judged by the world; the journal counts only where the world shows nothing. */
export function observedStage(snapshot: ClusterState): Stage | "none" {
  const recorded = cannotSeeFollowers(snapshot) ? recordedStage(snapshot) : undefined;
  if (recorded !== undefined) return recorded;
  if (hasMoved(snapshot)) {
    if (!hasQuorumOfAll(snapshot)) return "cutover";
    if (!journalHas(snapshot, "verify")) return "replicas";
    if (!journalHas(snapshot, "land")) return "verify";
    // Its steps depend on the config: the journal says that all of those were done.
    const hardened = valueOr(snapshot.journal, []).some(isEntryOf("passed-harden", "done", "found"));
    return hardened ? "harden" : "land";
  }
  if (!openRaftPorts(snapshot).open) return "none";
  return journalHas(snapshot, "backup") ? "backup" : "network";
}

/** Each of these failed reads stops the run by itself, and must not bring back the findings of stages that have passed. */
function cannotSeeFollowers(state: ClusterState): boolean {
  const lacksToken = !state.keySecret.known && hasMoved(state) && !hasQuorumOfAll(state);
  return !state.statefulSet.known || !state.pods.known || lacksToken;
}

/** The last stage, from stage replicas on, that has passed according to the journal and does not have to run again. */
function recordedStage(state: ClusterState): Stage | undefined {
  const journal = valueOr(state.journal, []);
  if (rollbackState(journal).underWay || repeatsForMoreNodes("replicas", journal, state.replicas))
    return undefined;
  return STAGES.slice(STAGES.indexOf("replicas")).findLast((stage) =>
    journal.some(isEntryOf(`passed-${stage}`, "done", "found")),
  );
}

/** True when `stage` is done, by `observed`. */
export function isDone(observed: Stage | "none", stage: Stage): boolean {
  return observed !== "none" && STAGES.indexOf(stage) <= STAGES.indexOf(observed);
}

/** Every replica that the StatefulSet asks for is a voter: three at least, unless one node is all that is wanted. */
function hasQuorumOfAll(snapshot: ClusterState): boolean {
  const wanted = valueOr(snapshot.statefulSet, undefined)?.replicas ?? 0;
  const token = valueOr(snapshot.token, undefined);
  const peers = token === undefined ? [] : valueOr(token.peers, []);
  return wanted >= Math.min(3, snapshot.replicas) && peers.filter((peer) => peer.voter).length === wanted;
}

function journalHas(snapshot: ClusterState, stage: Stage): boolean {
  const entries = valueOr(snapshot.journal, []);
  // A follower's step id depends on the replica count, which the journal alone cannot tell: they are judged by the world.
  // A step that only some configs ask for is no sign: another config may have taken this cluster here.
  // Nor is step ending, without which earlier releases have landed.
  const steps = planSteps("x", 3, snapshot.path).filter(
    (step) => step.stage === stage && step.needs === undefined && step.id !== "ending",
  );
  return steps.every((step) => entries.some(isEntryOf(step.id, "done")));
}
