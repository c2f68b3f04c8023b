import { isEntryOf, type JournalEntry } from "../cluster/journal";
import type { AffectedMounts } from "../openbao/differences/differences";
import { largestFile } from "./entrySize";

/** The facts about the content of the old store on which the Raft config depends. */
export interface StoreFacts {
  /** The size in bytes of the largest file in the file storage. @default 0 */
  readonly largestFile?: number;
  /** True if any namespace has a transit mount that caches its keys. @default false */
  readonly cachesTransitKeys?: boolean;
  /** True if no server has started on Raft yet, so that an existing Raft config may still get the settings above. */
  readonly isBeforeCopy?: boolean;
  /** True if the store is that of a Raft node, which stays in place. @default false */
  readonly keepsStore?: boolean;
}

/** Returns what the last inventory of the old server has recorded. Releases up to 1.2.0 recorded nothing. */
export function recordedMounts(journal: readonly JournalEntry[]): AffectedMounts | undefined {
  return journal.findLast(isEntryOf(["inventory-backup", "inventory-cutover"], "done"))?.observed.affected;
}

/** @param affected what the old server has just reported, if it was asked */
export function storeFacts(journal: readonly JournalEntry[], affected = recordedMounts(journal)): StoreFacts {
  return { largestFile: largestFile(journal), cachesTransitKeys: affected?.["transit-cache"] !== undefined };
}
