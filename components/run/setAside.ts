import { isEntryOf, type JournalEntry } from "../cluster/journal.ts";

/**
 * The message and hazard code for a full volume, as reported by rollbackAside.sh and wipeFresh.sh. Both move
 * files by renaming them, so they only need room for one folder.
 */
export const VOLUME_FULL: [text: string, hazard: string] = [
  "no folder can be created on the volume, because it is full or read-only. Enlarge it, or remove files that do not belong to OpenBao",
  "F33",
];

/**
 * The message and hazard code for when setOldRaftAside.sh or wipeFresh.sh finds the server running. Somebody
 * may have started it while the Job's pod was waiting to be scheduled.
 */
export const SERVER_RUNS: [text: string, hazard: string] = [
  "somebody has started the server, so the store is in use and cannot be moved. Nothing was changed",
  "F22",
];

/**
 * Returns the name of the folder below rolled-back/ into which a rollback moves the Raft files on each
 * volume. Each rollback has its own folder, and an interrupted rollback continues with the same folder.
 */
export function asideName(entries: readonly JournalEntry[]): string {
  const begun = entries.findLast(isEntryOf("rollback-begin", "act"));
  return timeName(begun?.time ?? new Date().toISOString());
}

/** Converts an RFC 3339 time into a folder name. */
export function timeName(time: string): string {
  return time.replace(/[^0-9TZ]/g, "");
}

/**
 * Returns true if the follower with this ordinal has run during this migration. Its PersistentVolumeClaim
 * then contains data of the live Raft cluster.
 */
export function hasRun(entries: readonly JournalEntry[], ordinal: number): boolean {
  // A journal entry "found" (the work was already done) means that somebody had started the follower before
  // the step ran.
  return entries.some(isEntryOf(`follower-${ordinal}`, "act", "found"));
}

/**
 * Returns true if a rollback has moved the Raft files on this PersistentVolumeClaim aside, and no follower
 * has run on it since. A follower can then start on it as on an empty volume (I33).
 */
export function isSetAside(entries: readonly JournalEntry[], ordinal: number, claimUid: string): boolean {
  const isDone = isEntryOf(`rollback-set-aside-${ordinal}`, "done");
  const aside = entries.findLastIndex((entry) => isDone(entry) && entry.observed.claimUid === claimUid);
  if (aside < 0 || claimUid === "") return false;
  return !hasRun(entries.slice(aside), ordinal);
}
