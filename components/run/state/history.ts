// Questions about a journal's whole history, which includes the attempts that a rollback has undone.
import { textAt } from "../../cluster/fields.ts";
import {
  type JournalEntry,
  ROLLBACK_END,
  isOfMigration,
  isForward,
  ONE_NODE_END,
  isEntryOf,
} from "../../cluster/journal.ts";
import type { MigrationState } from "./migrationState.ts";
import { currentState } from "./deriveState.ts";
import type { RollbackMode } from "../../config/rollbackMode.ts";
import { currentRollbackMode } from "./rollbackProgress.ts";

/** Returns true if a rollback has finished, and no migration has begun since. */
export function hasRollbackEnded(history: readonly JournalEntry[]): boolean {
  return history.findLastIndex(isEntryOf(ROLLBACK_END, "done")) > history.findLastIndex(isOfMigration);
}

/**
 * Returns the state after the last step of a migration, and the release that this step has named. Returns undefined if
 * no migration has begun, or if a rollback has handed the release back since.
 */
export function lastMigration(
  history: readonly JournalEntry[],
): { readonly state: MigrationState; readonly release: string | undefined } | undefined {
  const last = history.findLastIndex(isOfMigration);
  if (last < 0 || history.slice(last).some(isEntryOf("rollback-flux", "done", "found"))) return undefined;
  return { state: currentState(history.slice(0, last + 1)), release: history[last]?.release };
}

/** Returns the names of all copies of the key Secret that a step has made. */
export function keyCopyNames(history: readonly JournalEntry[]): Set<string> {
  return new Set(history.flatMap(({ observed }) => textAt(observed, "keyCopy") ?? []));
}

/** Returns the mode of the rollback that has recorded its end after the last step of a migration, if one has. */
export function endedRollbackMode(history: readonly JournalEntry[]): RollbackMode | undefined {
  const since = history.slice(history.findLastIndex(isForward) + 1);
  return since.some(isEntryOf([ROLLBACK_END, ONE_NODE_END], "done")) ? currentRollbackMode(since) : undefined;
}
