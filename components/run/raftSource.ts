// Tells from the journal whether this program provides the Helm values of a server that was one Raft node already.
import { isEntryOf, type JournalEntry } from "../cluster/journal.ts";
import type { MigrationMethod } from "../config/migrationMethod.ts";

/** Returns false if the cutover has ended with the user's own values, which releases up to 1.5.0 required. */
export function derivesValues(method: MigrationMethod, journal: readonly JournalEntry[]): boolean {
  return areValuesAhead(method, journal) || journal.some(isEntryOf("raft-values", "done"));
}

/** Returns true until the cutover has applied the values that it derives. */
export function areValuesAhead({ keepsStore }: MigrationMethod, journal: readonly JournalEntry[]): boolean {
  const isPast = journal.some(isEntryOf(["raft-values", "inventory-cutover"], "done"));
  return keepsStore && !isPast;
}
