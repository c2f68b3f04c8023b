// Derives the state of a migration (migrationState.ts) from the journal, and from what is known of the cluster.
import { type Progress, isOfSource } from "./migrationState.ts";
import { isEntryOf, isForward, type JournalEntry, currentEntries } from "../../cluster/journal.ts";
import type { PodView } from "../../cluster/readWorkload.ts";
import { STAGES, type Stage } from "../../config/configSchema.ts";
import { MIGRATION_METHODS, type MigrationMethod } from "../../config/migrationMethod.ts";
import { repeatsForMoreNodes } from "./growth.ts";
import {
  type MigrationState,
  isDone,
  type Phase,
  type SwitchingServer,
  type OldStore,
} from "./migrationState.ts";
import { recordsOf, type StepRecords } from "../../cluster/stepRecords.ts";
import { rollbackProgress } from "./rollbackProgress.ts";
import { lineOf } from "../../cluster/stepIds.ts";
import { planSteps } from "../plan.ts";
import type { EveryStep } from "../../cluster/stepFacts.ts";
import { isSource, sourceKind } from "../../sources/sourceKinds.ts";
import type { SourceStore } from "../../sources/sourceKind.ts";
import { FILES_AT_ROOT } from "../../sources/fileStorage/fileStorage.ts";

type Store = { readonly storageType: string; readonly initialized: boolean };

/** What is known besides the journal. Without it, the state is the one that the last run has recorded. */
export interface ClusterFacts {
  /** The migration method. The default is migrate. */
  readonly method?: MigrationMethod;
  /** The config key replicas. */
  readonly replicas?: number;
  /** The replica count of the StatefulSet. */
  readonly wantedPods?: number;
  /** The pod `<release>-0`, which shows a copy that has finished while no run was watching. */
  readonly firstPod?: Pick<PodView, "copy" | "setsNodeId"> & Partial<Pick<PodView, "ready" | "terminating">>;
  /** The seal status of that pod's server, if it answers. */
  readonly firstServer?: Store & { readonly sealed: boolean };
  /** The storage of the servers that answer. It corrects a journal that is lost or belongs to another server. */
  readonly stores?: readonly Store[];
  readonly hasActiveServer?: boolean;
  /** Whether the release has this program's pause mark. */
  readonly isPaused?: boolean;
  /** Whether every server is a Raft voter. It is used only if the journal lacks stage replicas. */
  readonly hasAllVoters?: boolean;
}

/** The steps that begin an outage, and those that end it. */
export const STOP_STEPS = ["stop", "rollback-stop"] as const;
export const UNSEAL_STEPS = ["unseal-0", "rollback-unseal"] as const;

/** @param entries the entries of the current attempt, as `currentEntries` and `Journal.entries` return them */
export function deriveState(entries: readonly JournalEntry[], facts?: ClusterFacts): MigrationState {
  const records = recordsOf(entries);
  const recorded = progressOf(entries, {});
  const { phase, completed, isOnRaft } = facts === undefined ? recorded : progressOf(entries, facts);
  const { method, wantedPods, firstServer, hasActiveServer } = facts ?? {};
  const wasOnRaft = method?.keepsStore === true && firstServer?.storageType === "raft";
  const outage = openOutage(entries, facts ?? {});
  return {
    ...records,
    phase,
    completed,
    recorded: { phase: recorded.phase, completed: recorded.completed },
    isOnRaft,
    isUnsealedOnRaft: isOnRaft && firstServer?.sealed === false,
    hasRaftLeader: (wantedPods ?? 0) > 0 && hasActiveServer === true && (wasOnRaft || isOnRaft),
    copiesInPod: copiesInPod(entries),
    oldStore: oldStoreOf(records),
    ...(outage !== undefined && { outage }),
    isStoppedByRun: wantedPods === 0 || hasRollbackStopped(entries),
    rollback: rollbackProgress(entries, phase),
    entries,
  };
}

/** Returns the state of the last attempt in a journal's whole history. */
export function currentState(history: readonly JournalEntry[]): MigrationState {
  return deriveState(currentEntries(history));
}

function progressOf(entries: readonly JournalEntry[], facts: ClusterFacts): Progress & { isOnRaft: boolean } {
  const landedAt = landingTime(entries);
  const recorded = recordedStage(entries);
  const isSwitched = isDone(recorded, "cutover") || entries.some(isEntryOf("unseal-0", "done", "found"));
  const isOnRaft = landedAt !== undefined || hasDataOnRaft(entries, facts, isSwitched);
  return {
    phase:
      landedAt === undefined
        ? phaseBeforeLanding(entries, facts, isSwitched, isOnRaft)
        : { name: "landed", at: landedAt },
    completed: completedStage(entries, facts, recorded, isOnRaft),
    isOnRaft,
  };
}

const STAGE_OF_STEP: ReadonlyMap<string, string> = new Map(
  Object.values(MIGRATION_METHODS).flatMap((method) =>
    planSteps(2, method).map(({ id, stage }) => [lineOf(id), stage]),
  ),
);

/** Returns a filter for the journal entries of a stage's steps. */
export function isOfStage(stage: Stage): (entry: { readonly step: string }) => boolean {
  return ({ step }) => STAGE_OF_STEP.get(lineOf(step)) === stage;
}

/** Returns a filter for the journal entry with which a stage ends. */
export function isEndOf(stage: Stage): (entry: JournalEntry) => boolean {
  return isEntryOf(`passed-${stage}`, "done", "found");
}

/** Returns the last stage that has ended according to the journal. A stage has also ended if the next has begun. */
function recordedStage(entries: readonly JournalEntry[]): Stage | "none" {
  const hasEnded = (stage: Stage, next: Stage | undefined): boolean =>
    entries.some(isEndOf(stage)) || (next !== undefined && entries.some(isOfStage(next)));
  return STAGES.findLast((stage, at) => hasEnded(stage, STAGES[at + 1])) ?? "none";
}

function completedStage(
  entries: readonly JournalEntry[],
  { replicas = 1, hasAllVoters }: ClusterFacts,
  recorded: Stage | "none",
  isOnRaft: boolean,
): Stage | "none" {
  if (isOnRaft && !isDone(recorded, "replicas") && !entries.some(isOfStage("replicas"))) {
    // A journal that was lost, and perhaps begun again, lacks stages whose result the cluster has.
    const isLost = !entries.some(isOfStage("cutover"));
    if (hasAllVoters === true && (isLost || replicas > 1)) return "replicas";
    if (isLost) return "cutover";
  }
  if (repeatsForMoreNodes("replicas", recordsOf(entries), replicas)) return "cutover";
  return isDone(recorded, "verify") && repeatsForMoreNodes("verify", recordsOf(entries), replicas)
    ? "replicas"
    : recorded;
}

function phaseBeforeLanding(
  entries: readonly JournalEntry[],
  facts: ClusterFacts,
  isSwitched: boolean,
  isOnRaft: boolean,
): Phase {
  if (isSwitched) {
    const isReverted = !isOnRaft && !entries.some(isEntryOf("rollback-begin", "act"));
    return { name: "on-raft", history: isReverted ? "reverted" : "recorded" };
  }
  const hasPaused = entries.some(isEntryOf("pause", "act", "done", "found"));
  const isSwitching =
    entries.some(isEntryOf(["ask-raft-values", "stop"], "act", "done", "found")) ||
    // Without a journal, a paused release may be at any point of the cutover.
    (!hasPaused && facts.isPaused === true);
  if (isSwitching) return { name: "switching", server: switchingServer(entries, facts, isOnRaft) };
  if (isOnRaft) return { name: "on-raft", history: hasPaused ? "recorded" : "unrecorded" };
  return { name: hasPaused ? "paused" : "preparing" };
}

function switchingServer(
  entries: readonly JournalEntry[],
  { wantedPods, firstPod, firstServer, isPaused }: ClusterFacts,
  isOnRaft: boolean,
): SwitchingServer {
  if (isOnRaft && firstServer?.sealed === false) return "unsealed";
  const isPodKept = wantedPods === 1 && firstPod?.terminating === false;
  const runs = isPodKept && (firstPod.ready === true || firstServer !== undefined);
  const isBeforeStop = entries.some(isEntryOf("pause")) && !entries.some(isEntryOf("stop", "done", "found"));
  if (!isOnRaft && runs && isBeforeStop) return "old";
  return isPaused === true && (wantedPods ?? 1) <= 1 ? "stopped" : "unguarded";
}

/** Returns the old store that the journal records last. Releases up to 1.5 knew only file storage, and did not name it. */
export function recordedSource(records: StepRecords): SourceStore | undefined {
  const copies = records.step("file-copy");
  const { type, folder = "" } = copies.starts.at(-1)?.observed.source ?? {};
  const kind = sourceKind(type);
  if (kind !== undefined) return { kind, folder };
  return copies.hasRun || records.step(["stop", "set-aside"]).hasRun ? FILES_AT_ROOT : undefined;
}

function oldStoreOf(records: StepRecords): OldStore {
  const stop = records.step("stop");
  const stopped = stop.result ?? stop.starts.at(-1);
  // Use the first entry, because a killed attempt may already have changed the server's config by the time of
  // the next entry.
  const from = records.step("set-aside").starts[0]?.observed.storage;
  const source = recordedSource(records);
  return {
    ...(source !== undefined && { source }),
    ...(stopped !== undefined && { lastWrittenAt: stopped.time }),
    isReplaced: records.step(["set-aside", "restore", "init"]).hasStarted,
    ...((isSource(from) || from === "raft") && { setAsideFrom: from }),
    isDeleted: records.step("cleanup-file-data").hasStarted,
  };
}

/** If the cutover has restarted the server and not unsealed it, step rollback-stop only has to have begun. */
function hasRollbackStopped(entries: readonly JournalEntry[]): boolean {
  const isInCutover = copiesInPod(entries) && !entries.some(isEntryOf("unseal-0", "done", "found"));
  const stop = entries.findLastIndex(isEntryOf("rollback-stop", isInCutover ? "act" : "done", "found"));
  return stop > entries.findLastIndex(isForward);
}

/** Returns true if a server with this seal status runs on an initialised Raft store that has the migrated data. */
export function isMigrated(
  { movedBy }: MigrationMethod,
  seal: Store | undefined,
  records: StepRecords,
): boolean {
  return (
    seal?.storageType === "raft" &&
    seal.initialized &&
    (movedBy === undefined || records.step(movedBy).isDone)
  );
}

function hasDataOnRaft(
  entries: readonly JournalEntry[],
  { method = MIGRATION_METHODS.migrate, firstPod, stores = [] }: ClusterFacts,
  isSwitched: boolean,
): boolean {
  const done = (step: string): boolean => entries.some(isEntryOf(step, "done"));
  if (stores.some((store) => isMigrated(method, store, recordsOf(entries)))) return true;
  const source = entries.some(isEntryOf("pause")) ? recordedSource(recordsOf(entries)) : undefined;
  const isOnOldStore = stores.some((store) => isOfSource(source, store.storageType) && store.initialized);
  if (isOnOldStore || entries.some(isEntryOf("rollback-swap", "done", "found"))) return false;
  if (isSwitched) return true;
  if (method.movedBy !== undefined) return done(method.movedBy);
  // Only the Helm values for Raft give the pod a node id.
  const hasStarted = firstPod?.setsNodeId === true || entries.some(isEntryOf("roll", "done", "found"));
  return firstPod?.copy === "done" || (done("carry") && hasStarted);
}

function copiesInPod(entries: readonly JournalEntry[]): boolean {
  return entries.filter(isEntryOf("stop")).some(({ observed }) => observed.copiesInPod === true);
}

/** Returns true if the step's own checks have ended this attempt. A broken pause (F53) can end it at any point. */
function wasRefused(act: JournalEntry, later: readonly JournalEntry[]): boolean {
  const end = later.find(
    ({ step, holder, beat }) => step === act.step && holder === act.holder && beat !== "act",
  );
  const { hazard }: EveryStep = end?.beat === "refused" ? end.observed : {};
  return act.beat === "act" && hazard !== undefined && hazard !== "F53";
}

function openOutage(
  entries: readonly JournalEntry[],
  { stores = [] }: ClusterFacts,
): MigrationState["outage"] {
  const open = entries.slice(entries.findLastIndex(isEntryOf(UNSEAL_STEPS, "done", "found")) + 1);
  const source = recordedSource(recordsOf(entries));
  const isOldServerKept =
    stores.some(({ storageType }) => isOfSource(source, storageType)) && !copiesInPod(open);
  const stops = open.filter(isEntryOf(STOP_STEPS, "act", "done")).filter((stop) => {
    const later = open.slice(open.indexOf(stop) + 1);
    // Step stop may refuse after its Helm values have replaced the pod, so the journal alone does not decide.
    if (stop.step === "stop") return !(isOldServerKept && wasRefused(stop, later));
    return !wasRefused(stop, later) && !later.some(isForward);
  });
  const last = stops.at(-1);
  if (last === undefined) return undefined;
  const since = (stops.find(({ beat }) => beat === "done") ?? last).time;
  return { of: last.step === "stop" ? "cutover" : "rollback", since };
}

/**
 * An "act" entry of step resume is enough, because Flux may have resumed before the run was interrupted.
 * Entries up to the last one that records that Flux was suspended again do not count.
 */
function landingTime(entries: readonly JournalEntry[]): string | undefined {
  const resumes = entries.filter(isEntryOf("resume"));
  const pausedAgain = resumes.findLastIndex(({ observed }) => observed.pausedAgain === true);
  return resumes.slice(pausedAgain + 1).find(isEntryOf("resume", "act", "done"))?.time;
}
