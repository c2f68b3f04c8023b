import { isEntryOf, type JournalEntry } from "../../components/cluster/journal.ts";

/**
 * Returns a time at which the old server was gone, and the new one did not serve yet. A run may record the stop long
 * after the cluster has finished the cutover alone, so the end of the copy counts if it is earlier.
 * @param stop the entry "done" or "found" of the step that has stopped the server
 */
export function stopTimeMs(stop: JournalEntry, journal: readonly JournalEntry[]): number {
  const copy = journal.slice(journal.indexOf(stop)).find(isEntryOf("carry", "done"));
  return Math.min(Date.parse(stop.time), Date.parse(copy?.observed.finishedAt ?? stop.time));
}
