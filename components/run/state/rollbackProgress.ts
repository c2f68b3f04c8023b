// Derives how far a rollback is, and what the next attempt at it may do.
import {
  ONE_NODE_END,
  ROLLBACK_END,
  isEntryOf,
  isForward,
  isOfMigration,
  type JournalEntry,
} from "../../cluster/journal.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { MIGRATION_METHODS } from "../../config/migrationMethod.ts";
import { requestedRollbackMode, type RollbackMode } from "../../config/rollbackMode.ts";
import { rollback } from "../../config/commands.ts";
import type { Obstacle } from "../step.ts";
import { isFollowerStep, isRollbackStep } from "../../cluster/stepIds.ts";
import type { Phase, RollbackProgress, MigrationState } from "./migrationState.ts";

export function rollbackProgress(entries: readonly JournalEntry[], phase: Phase): RollbackProgress {
  return {
    isUnderWay: phase.name !== "landed" && entries.some(isEntryOf("rollback-begin", "act")),
    mode: currentRollbackMode(entries),
    cancellable: whenCancellable(entries),
  };
}

function whenCancellable(entries: readonly JournalEntry[]): RollbackProgress["cancellable"] {
  const acts = actsWithEffect(entries);
  if (acts.length === 0) return "now";
  return acts.every(({ step }) => step === "rollback-stop") ? "when-serving" : "never";
}

/**
 * Returns the journal entries for the start ("act") of those steps of the current rollback that have changed
 * something, or may have.
 */
function actsWithEffect(entries: readonly JournalEntry[]): JournalEntry[] {
  const begun = entries.findIndex(isEntryOf("rollback-begin", "act"));
  const own = entries.slice(Math.max(0, begun)).filter(({ step }) => isRollbackStep(step));
  return own.filter((entry, at) => entry.beat === "act" && !changedNothing(entry, own.slice(at + 1)));
}

function changedNothing(act: JournalEntry, later: readonly JournalEntry[]): boolean {
  // Step rollback-begin pauses the release itself if the cutover has not done so yet. That counts as a change,
  // because only step rollback-resume resumes it. Finishing such a rollback loses no write.
  if (isEntryOf("rollback-begin")(act))
    return act.observed.before === undefined || act.observed.flipped === true;
  // The Job of this step refuses only if no earlier attempt has moved a file. A successful Job proves no such
  // thing, because an interrupted run may have moved all files already.
  if (act.step === "rollback-swap")
    return later.filter(isEntryOf("rollback-swap", "refused")).some(({ observed }) => observed.moved === 0);
  return ["rollback-inventory", "rollback-trial", "rollback-ask-values", "rollback-key"].includes(act.step);
}

/**
 * Returns a time that is part of each rollback step's input, so that Pulumi runs the finished steps again when it changes.
 * It changes with each migration, because a failed run leaves the steps of an earlier rollback in Pulumi's state. From
 * step rollback-stop until the rollback's end, it also changes with each attempt, because a restart between two attempts
 * can undo what a finished step has found.
 * @param entries all entries, including those from before a rollback
 */
export function rollbackAttemptTime(entries: readonly JournalEntry[]): string | undefined {
  const own = entries.slice(entries.findLastIndex(isForward) + 1);
  const end = own.find(isEntryOf([ROLLBACK_END, ONE_NODE_END], "done", "found"));
  const interrupted = own.slice(0, end && own.findIndex(({ holder }) => holder === end.holder));
  const isPastStop = interrupted.some(isEntryOf("rollback-stop", "done", "found"));
  return (isPastStop ? interrupted.at(-1) : entries.findLast(isForward))?.time;
}

/**
 * The name of a stage's resources. It changes after each finished rollback: if the run failed after the rollback's end,
 * Pulumi's state still has the earlier stages, and a new migration would believe that they are done (hazard F67).
 * @param entries all entries, also those from before a rollback
 */
export function stageName(stage: string, entries: readonly JournalEntry[]): string {
  const oneNodeEnd = ["network", "backup", "cutover"].includes(stage) ? [] : ([ONE_NODE_END] as const);
  const finished = entries.filter(isEntryOf([ROLLBACK_END, ...oneNodeEnd], "done")).length;
  return finished === 0 ? stage : `${stage}-try-${finished + 1}`;
}

/**
 * Returns true if the volume of openbao-0 has every write that Raft has acknowledged, because no other node
 * was ever a voter, or none is a voter any more. It uses only the journal, so it also works when no server
 * responds.
 */
export function firstHasEveryWrite({ entries }: Pick<MigrationState, "entries">): boolean {
  const joined = entries.findLastIndex(({ step }) => step === "ask-replicas" || isFollowerStep(step));
  const alone = entries.findLastIndex(
    (entry) => isEntryOf("rollback-one-voter", "done", "found")(entry) && entry.observed.voters === 1,
  );
  // If the journal lacks the cutover's first step (pause), it may have been lost, so the absence of follower
  // entries proves nothing.
  return alone > joined || (joined < 0 && entries.some(isEntryOf("pause")));
}

/**
 * Returns true if the last step of the configured rollback mode is done, and no migration step has run since.
 */
export function isRolledBack(
  { entries, rollback: progress }: MigrationState,
  { rollback, replicas, carry }: MigrationConfig,
): boolean {
  const staysPaused = rollback === "one-node" && !MIGRATION_METHODS[carry].keepsStore;
  const lastOneNodeStep = replicas > 1 ? (`rollback-set-aside-${replicas - 1}` as const) : ONE_NODE_END;
  const last = entries.findLastIndex(
    isEntryOf([staysPaused ? lastOneNodeStep : "rollback-flux"], "done", "found"),
  );
  return rollback !== false && last > entries.findLastIndex(isForward) && !progress.isUnderWay;
}

/**
 * Returns the reason why rollback mode `mode` cannot finish a rollback that was begun in another mode, or
 * undefined if it can.
 */
export function otherModeRefusal({ entries }: MigrationState, mode: RollbackMode): Obstacle | undefined {
  const acts = actsWithEffect(entries);
  const swap = acts.find(isEntryOf("rollback-swap"));
  if (mode === "keep-writes" && swap !== undefined && swap.observed.keepsWrites !== true)
    return {
      why: "a rollback that discards the writes on Raft has already begun to move files",
      remedy: ["Finish that rollback in the same mode:", rollback("discard-writes")],
    };
  const asked = entries.some(isEntryOf("rollback-ask-values", "act"));
  if (mode !== "one-node" || (swap === undefined && !asked)) return undefined;
  const begunMode = currentRollbackMode(entries) === "discard-writes" ? "discard-writes" : "keep-writes";
  return {
    why: "a rollback to the old storage is already too far along, so OpenBao can no longer stay on Raft",
    remedy: ["Finish that rollback:", rollback(begunMode)],
  };
}

/** Returns the rollback mode of the latest attempt at the current rollback. */
export function currentRollbackMode(entries: readonly JournalEntry[]): RollbackMode {
  return entries.findLast(isEntryOf("rollback-begin", "act", "done"))?.observed.way ?? "discard-writes";
}

/**
 * Replaces the value `true` of the config key `rollback` with the name of a mode. Up to release 1.5, that value discarded
 * the writes and the journal recorded no mode for it. A rollback that was begun so finishes in that mode.
 * @param history all entries, also those from before a rollback's end
 */
export function withNamedRollbackMode(
  config: MigrationConfig,
  history: readonly JournalEntry[],
): MigrationConfig {
  if (config.rollback !== true) return config;
  const own = history.slice(history.findLastIndex(isOfMigration) + 1);
  const wasBegunWithTrue =
    currentRollbackMode(own) === "discard-writes" &&
    own.filter(isEntryOf("rollback-begin", "act", "done")).some(({ observed }) => observed.way === undefined);
  return {
    ...config,
    rollback: wasBegunWithTrue ? "discard-writes" : (requestedRollbackMode(config) ?? false),
  };
}
