import {
  ONE_NODE_END,
  ROLLBACK_END,
  isEntryOf,
  isForward,
  isOfMigration,
  lastDone,
  type JournalEntry,
} from "../../cluster/journal.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import { MIGRATION_METHODS, type MigrationMethod } from "../../config/migrationMethod.ts";
import { requestedRollbackMode, type RollbackMode } from "../../config/rollbackMode.ts";
import { docsPath, rollback } from "../../config/commands.ts";
import type { Obstacle } from "../step.ts";
import { phaseOf } from "./deriveState.ts";
import { isFollowerStep, isRollbackStep } from "../../cluster/stepIds.ts";

/**
 * Whether a rollback that has begun can be cancelled.
 * - "now": yes, because it has changed nothing.
 * - "when-serving": it has stopped the server but moved no file, so it can be cancelled once Raft is
 *   available again.
 * - "never": no, because the migration would continue from a state that is half rolled back.
 */
export type Cancellable = "now" | "when-serving" | "never";

/** What the journal records about the migration, as far as a rollback needs it. */
export interface RollbackState {
  /** A rollback has begun and is not finished. */
  readonly underWay: boolean;
  /**
   * Whether the current rollback can be cancelled. Once it has finished, every write since the cutover may be
   * lost.
   */
  readonly cancellable: Cancellable;
  /**
   * When step resume of stage land began to make the migration permanent (RFC 3339). From then on, no
   * rollback is possible.
   */
  readonly landedAt?: string;
  /**
   * When the server on file storage was stopped, and so last wrote to it (RFC 3339). Absent while the file
   * storage is in use.
   */
  readonly fileDataAsOf?: string;
  /**
   * True if a migration method other than migrate has begun. The key Secret may then contain the keys of a different
   * store.
   */
  readonly usedOtherMethod: boolean;
  /**
   * The storage type of the old server, as recorded by step set-aside when it moved the old store away.
   * Absent if the journal has no such record.
   */
  readonly setAsideFrom?: "file" | "raft";
  /** The file storage was removed by stage cleanup. */
  readonly cleanedUp: boolean;
}

export function rollbackState(entries: readonly JournalEntry[]): RollbackState {
  const { isRollingBack, landedAt } = phaseOf(entries);
  const stopped = lastDone(entries, "stop") ?? entries.findLast(isEntryOf("stop", "act"));
  // Use the first entry, because a killed attempt may already have changed the server's config by the time of
  // the next entry.
  const from = entries.find(isEntryOf("set-aside", "act"))?.observed.storage;
  return {
    underWay: isRollingBack,
    cancellable: whenCancellable(entries),
    ...(landedAt !== undefined && { landedAt }),
    ...(stopped !== undefined && { fileDataAsOf: stopped.time }),
    usedOtherMethod: entries.some(isEntryOf(["set-aside", "restore", "init"], "act")),
    ...((from === "file" || from === "raft") && { setAsideFrom: from }),
    cleanedUp: entries.some(isEntryOf("cleanup-file-data", "act", "done")),
  };
}

function whenCancellable(entries: readonly JournalEntry[]): Cancellable {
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
export function firstHasEveryWrite(entries: readonly JournalEntry[]): boolean {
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
  entries: readonly JournalEntry[],
  { rollback, replicas, carry }: MigrationConfig,
): boolean {
  const staysPaused = rollback === "one-node" && !MIGRATION_METHODS[carry].keepsStore;
  const lastOneNodeStep = replicas > 1 ? (`rollback-set-aside-${replicas - 1}` as const) : ONE_NODE_END;
  const last = entries.findLastIndex(
    isEntryOf([staysPaused ? lastOneNodeStep : "rollback-flux"], "done", "found"),
  );
  return rollback !== false && last > entries.findLastIndex(isForward) && !phaseOf(entries).isRollingBack;
}

/**
 * Returns the reason why rollback mode `mode` cannot finish a rollback that was begun in another mode, or
 * undefined if it can.
 */
export function otherModeRefusal(entries: readonly JournalEntry[], mode: RollbackMode): Obstacle | undefined {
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
    why: "a rollback to file storage is already too far along, so OpenBao can no longer stay on Raft",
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

/**
 * Formats a time with its age, such as "2026-11-24T12:00:00Z, 3.5 hours ago". Returns "an unknown time" if
 * the time is missing or invalid.
 */
export function formatAge(time: string | undefined, now: Date): string {
  const ms = Date.parse(time ?? "");
  if (time === undefined || Number.isNaN(ms)) return "an unknown time";
  const minutes = Math.max(0, (now.getTime() - ms) / 60_000);
  const age = minutes < 120 ? `${Math.round(minutes)} minutes` : `${(minutes / 60).toFixed(1)} hours`;
  return `${time}, ${age} ago`;
}

/**
 * The message for a key Secret whose key has changed, which is checked before a rollback stops the server. It
 * follows the name of the key Secret or the key file.
 */
export const OTHER_KEY =
  "contains an unseal key that differs from the key of the file storage. Save a copy of the current key, because Raft needs it, and then put the file storage's key in its place. Nothing was stopped";

/**
 * Returns the reason why a migration on this migration method cannot be rolled back, or undefined if it can.
 * A rollback needs the old server's file storage, which the migration keeps on the volume.
 * @param source the server's storage type. It is used only as long as the old store has not been moved to
 * another folder.
 */
export function methodRefusal(
  method: MigrationMethod,
  state: RollbackState,
  source: string | undefined,
): string | undefined {
  if (method.fromFileStorage) return state.usedOtherMethod ? OTHER_METHOD : undefined;
  const from = state.usedOtherMethod ? state.setAsideFrom : source;
  return method.startsEmpty && from === "file" ? undefined : OTHER_METHOD;
}

/**
 * The message of `methodRefusal`. It is true for every kind of source, and makes clear that the old store still
 * exists.
 */
const OTHER_METHOD = `a rollback works only for a migration from file storage, and only if the config key carry has the same value as during the migration. The old store is still complete on the volume of the first server: file storage is at the volume's root, and a Raft store is in .openbao-raft-migration/old-raft (with carry none, it is still in its original place). Do not delete it. ${docsPath("data-paths.md#rolling-back")} describes how to roll back by hand`;

/**
 * The advice for a server that runs on Raft, although neither a suspended release nor the journal shows that
 * this program has copied it from file storage.
 */
export const ALREADY_MIGRATED =
  "if stage land has completed, the migration is finished, and must not be begun again. If the source was on Raft from the start, set openbao-migration:carry to none or restore";

/**
 * Returns the message that refuses a rollback after the migration was made permanent (stage land). It says
 * which writes would be lost.
 */
export function landedRefusal(state: RollbackState, now: Date): string {
  const since = state.landedAt === undefined ? "" : ` at ${state.landedAt}`;
  return `the migration was made permanent by stage land${since}, so it can no longer be rolled back: the file storage was last written at ${formatAge(state.fileDataAsOf, now)}, and every write since then would be lost`;
}

/** Returns true if a claim was created after the cutover had stopped the old server, and so cannot have its store. */
export function isNewerThanOldStore(
  createdAt: string | undefined,
  entries: readonly JournalEntry[],
): boolean {
  return Date.parse(createdAt ?? "") > Date.parse(rollbackState(entries).fileDataAsOf ?? "");
}
