import { isEntryOf, type JournalEntry } from "../cluster/journal.ts";
import type { AffectedMounts } from "../openbao/differences/differences.ts";
import { losesKeyOfBadRequest } from "../openbao/config/cacheSetting.ts";
import { largestFile } from "./entrySize.ts";

/** The facts about the content of the old store on which the Raft config depends. */
export interface StoreFacts {
  /** The size in bytes of the largest file in the file storage. @default 0 */
  readonly largestFile?: number;
  /** True if a transit mount caches its keys, or if the version would easily lose the key of a later one. @default false */
  readonly risksTransitKeys?: boolean;
  /** True if no server has started on Raft yet, so that an existing Raft config may still get the settings above. */
  readonly isBeforeCopy?: boolean;
  /** True if the store is that of a Raft node, which stays in place. @default false */
  readonly keepsStore?: boolean;
}

function lastInventory(journal: readonly JournalEntry[]) {
  return journal.findLast(isEntryOf(["inventory-backup", "inventory-cutover"], "done"))?.observed;
}

/** Returns what the last inventory of the old server has recorded. Releases up to 1.2.0 recorded nothing. */
export function recordedMounts(journal: readonly JournalEntry[]): AffectedMounts | undefined {
  return lastInventory(journal)?.affected;
}

/** `affected` and `version` are what the old server has just reported, if it was asked. */
export function storeFacts(
  journal: readonly JournalEntry[],
  affected = recordedMounts(journal),
  version = lastInventory(journal)?.version,
): StoreFacts {
  return {
    largestFile: largestFile(journal),
    risksTransitKeys: affected?.["transit-cache"] !== undefined || losesKeyOfBadRequest(version),
  };
}
