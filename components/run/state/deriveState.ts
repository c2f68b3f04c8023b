// Derives how far the migration has come. Commands, the gate, steps and the report all read this one answer.
// The phase says nothing about health: gate/diagnosis finds out whether OpenBao is available.
import { isEntryOf, isForward, type JournalEntry } from "../../cluster/journal.ts";
import type { PodView } from "../../cluster/readWorkload.ts";
import { STAGES, type Stage } from "../../config/configSchema.ts";
import { MIGRATION_METHODS, type MigrationMethod } from "../../config/migrationMethod.ts";
import { repeatsForMoreNodes } from "../growth.ts";
import { isMigrated } from "../isMigrated.ts";
import { planSteps } from "../plan.ts";
import { refusalIn } from "../../cluster/olderEntries.ts";
import { lineOf } from "../../cluster/stepIds.ts";

/**
 * The phases in their order.
 * - "preparing": the cutover has not begun, or a finished rollback has undone it.
 * - "paused": the cutover has paused the release, and has not touched the server or its Helm values.
 * - "switching": the cutover has asked for the Raft values or has begun step stop, and no run has recorded the
 *   unseal on Raft. The old server may still run, and the new one may already serve.
 * - "on-raft": the data is on Raft, and a rollback is still possible.
 * - "landed": stage land has made the migration permanent.
 */
export type PhaseName = "preparing" | "paused" | "switching" | "on-raft" | "landed";

export interface Phase {
  readonly name: PhaseName;
  /** The last stage that is complete, and that does not have to run again for more nodes. */
  readonly completed: Stage | "none";
  /** True if the server starts on a Raft store that has the data. No step from before the stop may then run again. */
  readonly isOnRaft: boolean;
  /**
   * True once step stop has prepared the copy in the server's pod. From then on, the server may have started on
   * Raft and accepted writes without a trace in the journal.
   */
  readonly copiesInPod: boolean;
  /** True if a rollback has begun and is not finished. `name` then says where it began. */
  readonly isRollingBack: boolean;
  /**
   * Present from when a step begins to stop the server until a step records that it is unsealed. `since` is
   * the time (RFC 3339) of the stop, or that of the step's start if the stop was not recorded.
   */
  readonly outage?: { readonly of: "cutover" | "rollback"; readonly since: string };
  /** When step resume began to make the migration permanent (RFC 3339). */
  readonly landedAt?: string;
}

/** What is known besides the journal. Without it, the phase is the one that the last run has recorded. */
export interface PhaseFacts {
  /** The migration method. The default is migrate. */
  readonly method?: MigrationMethod;
  /** The config key replicas. */
  readonly replicas?: number;
  /** The pod `<release>-0`, which shows a copy that has finished while no run was watching. */
  readonly firstPod?: Pick<PodView, "copy" | "setsNodeId">;
  /** The storage of the servers that answer. It corrects a journal that is lost or belongs to another server. */
  readonly stores?: readonly { readonly storageType: string; readonly initialized: boolean }[];
  /** Whether the release has this program's pause mark. It is used only if the journal lacks the cutover. */
  readonly isPaused?: boolean;
  /** Whether every server is a Raft voter. It is used only if the journal lacks stage replicas. */
  readonly hasAllVoters?: boolean;
}

/** The steps that begin an outage, and those that end it. */
export const STOP_STEPS = ["stop", "rollback-stop"] as const;
export const UNSEAL_STEPS = ["unseal-0", "rollback-unseal"] as const;

/** @param entries the entries of the current attempt, as `currentEntries` and `Journal.entries` return them */
export function phaseOf(entries: readonly JournalEntry[], facts: PhaseFacts = {}): Phase {
  const landedAt = landingTime(entries);
  const recorded = recordedStage(entries);
  const isSwitched = isDone(recorded, "cutover") || entries.some(isEntryOf("unseal-0", "done", "found"));
  const isOnRaft = landedAt !== undefined || hasDataOnRaft(entries, facts, isSwitched);
  const outage = openOutage(entries, facts);
  return {
    name: landedAt === undefined ? nameBeforeLanding(entries, facts, isSwitched, isOnRaft) : "landed",
    completed: completedStage(entries, facts, recorded, isOnRaft),
    isOnRaft,
    copiesInPod: copiesInPod(entries),
    isRollingBack: landedAt === undefined && entries.some(isEntryOf("rollback-begin", "act")),
    ...(outage !== undefined && { outage }),
    ...(landedAt !== undefined && { landedAt }),
  };
}

/** Returns true if `stage` is complete, given that `completed` is the last complete stage. */
export function isDone(completed: Stage | "none", stage: Stage): boolean {
  return completed !== "none" && STAGES.indexOf(stage) <= STAGES.indexOf(completed);
}

const STAGE_OF_STEP: ReadonlyMap<string, string> = new Map(
  Object.values(MIGRATION_METHODS).flatMap((method) =>
    planSteps(2, method).map(({ id, stage }) => [lineOf(id), stage]),
  ),
);

/** Returns a filter for the journal entries of a stage's steps. */
export function isOfStage(stage: Stage): (entry: JournalEntry) => boolean {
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
  { replicas = 1, hasAllVoters }: PhaseFacts,
  recorded: Stage | "none",
  isOnRaft: boolean,
): Stage | "none" {
  if (isOnRaft && !isDone(recorded, "replicas") && !entries.some(isOfStage("replicas"))) {
    // A journal that was lost, and perhaps begun again, lacks stages whose result the cluster has.
    const isLost = !entries.some(isOfStage("cutover"));
    if (hasAllVoters === true && (isLost || replicas > 1)) return "replicas";
    if (isLost) return "cutover";
  }
  if (repeatsForMoreNodes("replicas", entries, replicas)) return "cutover";
  return isDone(recorded, "verify") && repeatsForMoreNodes("verify", entries, replicas)
    ? "replicas"
    : recorded;
}

function nameBeforeLanding(
  entries: readonly JournalEntry[],
  { isPaused }: PhaseFacts,
  isSwitched: boolean,
  isOnRaft: boolean,
): PhaseName {
  if (isSwitched) return "on-raft";
  if (entries.some(isEntryOf(["ask-raft-values", "stop"], "act", "done", "found"))) return "switching";
  const hasPaused = entries.some(isEntryOf("pause", "act", "done", "found"));
  // Without a journal, a paused release may be at any point of the cutover.
  if (!hasPaused && isPaused === true) return "switching";
  return isOnRaft ? "on-raft" : hasPaused ? "paused" : "preparing";
}

function hasDataOnRaft(
  entries: readonly JournalEntry[],
  { method = MIGRATION_METHODS.migrate, firstPod, stores = [] }: PhaseFacts,
  isSwitched: boolean,
): boolean {
  const done = (step: string): boolean => entries.some(isEntryOf(step, "done"));
  if (stores.some((store) => isMigrated(method, store, done))) return true;
  const isOnFiles = stores.some(({ storageType, initialized }) => storageType === "file" && initialized);
  if (isOnFiles || entries.some(isEntryOf("rollback-swap", "done", "found"))) return false;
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
  const hazard = end && refusalIn(end).hazard;
  return act.beat === "act" && hazard !== undefined && hazard !== "F53";
}

function openOutage(entries: readonly JournalEntry[], { stores = [] }: PhaseFacts): Phase["outage"] {
  const open = entries.slice(entries.findLastIndex(isEntryOf(UNSEAL_STEPS, "done", "found")) + 1);
  const isOldServerKept = stores.some(({ storageType }) => storageType === "file") && !copiesInPod(open);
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
