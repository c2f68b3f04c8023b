// Reconstructs the rollbacks of a migration from its journal, for the report.
import {
  currentEntries,
  isEntryOf,
  isForward,
  ONE_NODE_END,
  ROLLBACK_END,
  type JournalEntry,
} from "../../cluster/journal.ts";
import type { Facts } from "../../cluster/stepFacts.ts";
import type { RollbackMode } from "../../config/rollbackMode.ts";
import { currentRollbackMode } from "./rollbackProgress.ts";
import { deriveState } from "./deriveState.ts";

export interface Rollback {
  readonly mode: RollbackMode;
  readonly began: JournalEntry;
  /** The journal entry that ended the rollback. Absent if the rollback is not finished, or was cancelled. */
  readonly ended?: JournalEntry;
  /** False once the migration has continued, or a later rollback has begun. */
  readonly isCurrent: boolean;
  /** The journal entries of the migration attempt that this rollback undoes. */
  readonly attempt: readonly JournalEntry[];
  /**
   * What happened to the writes made on Raft. This can differ from what the mode implies, for example after a
   * manual rollback.
   */
  readonly writes: "kept" | "discarded" | "none";
  /** How many entries were copied from Raft to the old storage. */
  readonly copiedBack?: number;
  /**
   * Counts of what was written on Raft and is missing from the old store. Absent if it was not counted.
   */
  readonly discarded?: Facts<"rollback-compare">["leftBehind"];
}

/**
 * Lists the rollbacks in the journal, oldest first. Several runs of one rollback count as one rollback, with
 * the mode of the last run.
 */
export function findRollbacks(history: readonly JournalEntry[], from = 0): Rollback[] {
  const start = history.findIndex(
    (entry, index) => index >= from && isEntryOf("rollback-begin", "act")(entry),
  );
  if (start < 0) return [];
  const rest = history.slice(start);
  const last = rest.findIndex((entry) => isEnd(entry) || isForward(entry));
  const [ownEntries, later] = last < 0 ? [rest, []] : [rest.slice(0, last + 1), rest.slice(last + 1)];
  const swap = ownEntries.findLast(isEntryOf("rollback-swap", "done"));
  const [mode, attempt] = [currentRollbackMode(ownEntries), currentEntries(history.slice(0, start))];
  const isKept =
    mode === "one-node" || ownEntries.findLast(isEntryOf("rollback-swap", "act"))?.observed.keepsWrites;
  const rollback: Rollback = {
    mode,
    attempt,
    writes: isKept ? "kept" : mayHaveRunOnRaft(attempt, ownEntries) ? "discarded" : "none",
    began: history[start]!,
    ended: ownEntries.find(isEnd),
    isCurrent: !rest.some(isForward) && !later.some(isEntryOf("rollback-begin", "act")),
    copiedBack: swap?.observed.kept,
    discarded: ownEntries.findLast(isEntryOf("rollback-compare", "done"))?.observed.leftBehind,
  };
  return [rollback, ...findRollbacks(history, start + ownEntries.length)];
}

/** Returns the number of items whose writes on Raft a rollback has discarded, or undefined if they were not counted. */
export function countDiscarded({ discarded }: Rollback): number | undefined {
  return discarded && discarded.entries + discarded.newerVersions + (discarded.others ?? 0);
}

function mayHaveRunOnRaft(attempt: readonly JournalEntry[], rollback: readonly JournalEntry[]): boolean {
  // A server that has started on Raft while no run watched leaves no journal entry, but it leaves files to move.
  const swap = rollback.findLast(isEntryOf("rollback-swap", "done"));
  if (deriveState(attempt).copiesInPod && swap !== undefined) return true;
  if (attempt.some(isEntryOf("pause")))
    return attempt.some(isEntryOf(["carry", "set-aside", "flip"], "done", "found"));
  // If the journal does not show that the release was suspended (step pause), either the cutover has not
  // begun, or the journal was lost. So use what the rollback found when it began: whether the Helm values had
  // been switched to Raft.
  return rollback.find(isEntryOf("rollback-begin", "act"))?.observed.flipped === true;
}

function isEnd(entry: JournalEntry): boolean {
  return isEntryOf([ROLLBACK_END, ONE_NODE_END], "done")(entry);
}
