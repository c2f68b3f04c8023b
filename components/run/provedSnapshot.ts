import type { StepRecords, StepEntry } from "../cluster/stepRecords.ts";

/**
 * Returns the journal entry of the newest snapshot of the new Raft store that was verified by a test restore.
 * Snapshots of a source that already ran on Raft do not count.
 */
export function lastVerifiedSnapshot(records: StepRecords): StepEntry<"snapshot-drill"> | undefined {
  return records.after(records.step("unseal-0").all[0]).step(["snapshot-drill", "snapshot-command"]).result;
}
