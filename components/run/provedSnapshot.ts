import { isEntryOf, type JournalEntry } from "../cluster/journal";

/** The newest snapshot of the new store that a drill has restored. One of a source on Raft does not count. */
export function provedSnapshotOf(
  entries: readonly JournalEntry[],
): JournalEntry<"snapshot-drill"> | undefined {
  const since = entries.slice(entries.findLastIndex(isEntryOf("unseal-0")) + 1);
  return since.findLast(isEntryOf(["snapshot-drill", "snapshot-command"], "done"));
}
