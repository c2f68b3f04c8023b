import type { StepRecords } from "../cluster/stepRecords.ts";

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
export function asideName(migration: StepRecords): string {
  const begun = migration.step("rollback-begin").starts.at(-1);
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
export function hasRun(records: StepRecords, ordinal: number): boolean {
  // If the step found its work done, somebody had started the follower before the step ran.
  const { hasStarted, isFound } = records.step(`follower-${ordinal}`);
  return hasStarted || isFound;
}

/**
 * Returns true if a rollback has moved the Raft files on this PersistentVolumeClaim aside, and no follower
 * has run on it since. A follower can then start on it as on an empty volume (I33).
 */
export function isSetAside(records: StepRecords, ordinal: number, claimUid: string): boolean {
  const { results } = records.step(`rollback-set-aside-${ordinal}`);
  const aside = results.findLast(({ observed }) => observed.claimUid === claimUid);
  return aside !== undefined && claimUid !== "" && !hasRun(records.after(aside), ordinal);
}
