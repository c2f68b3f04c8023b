import type { AffectedMounts } from "../openbao/differences/differences.ts";
import { losesKeyOfBadRequest } from "../openbao/config/cacheSetting.ts";
import { largestFile } from "./entrySize.ts";
import type { StepRecords } from "../cluster/stepRecords.ts";

/** The facts about the content of the old store on which the Raft config depends. */
export interface StoreFacts {
  /** The size in bytes of the largest file in the old store. @default 0 */
  readonly largestFile?: number;
  /** True if a transit mount caches its keys, or if the version would easily lose the key of a later one. @default false */
  readonly risksTransitKeys?: boolean;
  /** True if no server has started on Raft yet, so that an existing Raft config may still get the settings above. */
  readonly isBeforeCopy?: boolean;
  /** True if the store is that of a Raft node, which stays in place. @default false */
  readonly keepsStore?: boolean;
}

function lastInventory(migration: StepRecords) {
  return migration.step(["inventory-backup", "inventory-cutover"]).result?.observed;
}

/** Returns what the last inventory of the old server has recorded. Releases up to 1.2.0 recorded nothing. */
export function recordedMounts(migration: StepRecords): AffectedMounts | undefined {
  return lastInventory(migration)?.affected;
}

/** `affected` and `version` are what the old server has just reported, if it was asked. */
export function storeFacts(
  migration: StepRecords,
  affected = recordedMounts(migration),
  version = lastInventory(migration)?.version,
): StoreFacts {
  return {
    largestFile: largestFile(migration),
    risksTransitKeys: affected?.["transit-cache"] !== undefined || losesKeyOfBadRequest(version),
  };
}
