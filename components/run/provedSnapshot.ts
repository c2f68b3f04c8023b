import { isEntryOf, type JournalEntry } from "../cluster/journal.ts";

/**
 * Returns the journal entry of the newest snapshot of the new Raft store that was verified by a test restore.
 * Snapshots of a source that already ran on Raft do not count.
 */
export function lastVerifiedSnapshot(
  entries: readonly JournalEntry[],
): JournalEntry<"snapshot-drill"> | undefined {
  const since = entries.slice(entries.findIndex(isEntryOf("unseal-0")) + 1);
  return since.findLast(isEntryOf(["snapshot-drill", "snapshot-command"], "done"));
}
