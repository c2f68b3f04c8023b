import type { MigrationMethod } from "../config/migrationMethod.ts";

/**
 * Returns true if pod `<release>-0` runs on an initialised Raft store that contains the migrated data.
 * @param done returns whether the journal records a step as done
 */
export function isMigrated(
  { movedBy }: MigrationMethod,
  seal: { readonly storageType: string; readonly initialized: boolean } | undefined,
  done: (step: string) => boolean,
): boolean {
  return seal?.storageType === "raft" && seal.initialized && (movedBy === undefined || done(movedBy));
}
