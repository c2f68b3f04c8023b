import type { StepRecords } from "../cluster/stepRecords.ts";

/** OpenBao's default size limit for one Raft entry, in bytes. */
export const DEFAULT_MAX_ENTRY_BYTES = 1_048_576;

/**
 * The allowance for an entry's key (at most 32 KiB) and its encoding. Raft counts both towards the entry's
 * size (see applyLog in OpenBao's physical/raft/raft.go).
 */
const KEY_BYTES = 33 * 1024;

/**
 * Returns the most that a file of the file storage can take as a Raft entry. File storage encodes each value as base64,
 * so a value is at most 3/4 of the size of its file.
 */
export function entryBytes(fileBytes: number): number {
  return Math.ceil((fileBytes * 3) / 4) + KEY_BYTES;
}

/**
 * Returns the `max_entry_size`, in bytes, for both `bao operator migrate` and the server (I13). It lets the largest entry
 * double, because file storage had no limit.
 */
export function maxEntryBytes(largestFileBytes: number): number {
  const entry = entryBytes(2 * largestFileBytes);
  return entry <= DEFAULT_MAX_ENTRY_BYTES ? DEFAULT_MAX_ENTRY_BYTES : 2 ** Math.ceil(Math.log2(entry));
}

/**
 * The steps that record the size of the largest file: one in stage backup, and one in stage cutover while the
 * server is still running.
 */
const MEASURING_STEPS = ["file-copy", "key-proof-cutover"] as const;

/**
 * Returns the size in bytes of the largest file in the file storage, according to the journal. Returns 0 if
 * no step has measured it yet.
 */
export function largestFile(migration: StepRecords): number {
  const measurements = migration.step(MEASURING_STEPS).results;
  return Math.max(0, ...measurements.map(({ observed }) => Number(observed.largest ?? 0)));
}

/**
 * Returns the `max_entry_size` setting for the server config, or no setting if OpenBao's default is large
 * enough.
 */
export function entryLimit(largestFileBytes: number): { readonly maxEntrySize?: number } {
  const bytes = maxEntryBytes(largestFileBytes);
  return bytes > DEFAULT_MAX_ENTRY_BYTES ? { maxEntrySize: bytes } : {};
}
