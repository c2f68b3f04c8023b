import type { DataPath } from "../config/dataPath";

/**
 * True when `<release>-0` holds the data in its new place.
 * @param done whether the journal has a "done" of a step
 */
export function isMigrated(
  { movedBy }: DataPath,
  seal: { readonly storageType: string; readonly initialized: boolean } | undefined,
  done: (step: string) => boolean,
): boolean {
  return seal?.storageType === "raft" && seal.initialized && (movedBy === undefined || done(movedBy));
}
