// The config key `replicas` can be raised after stage replicas has passed. The next run then repeats parts of the migration.
import type { Stage } from "../../config/configSchema.ts";
import { type StepRecords, recordsOf } from "../../cluster/stepRecords.ts";
import type { MigrationState } from "./migrationState.ts";
import { isFollowerStep } from "../../cluster/stepIds.ts";
import { isEntryOf } from "../../cluster/journal.ts";

/** The number of Raft nodes when stage replicas last ended, or undefined if it has not ended yet. */
export function recordedNodeCount(records: StepRecords): number | undefined {
  return records.step("apply-replicas").result?.observed.peers?.length;
}

/** True if the stage has passed with fewer nodes than `replicas`, and has to run again for that reason. */
export function repeatsForMoreNodes(stage: Stage, records: StepRecords, replicas: number): boolean {
  if (stage === "replicas") return (recordedNodeCount(records) ?? replicas) < replicas;
  // The failover and the restarts are repeated only if they ran with a single node.
  return stage === "verify" && replicas > 1 && records.step("services").result?.observed.replicas === 1;
}

/** Returns the records from before `replicas` was raised. There are none if it was never raised. */
export function recordsBeforeGrowth({ entries }: MigrationState, replicas: number): StepRecords {
  const smaller = entries.findLastIndex(
    (entry) =>
      isEntryOf("apply-replicas", "done")(entry) && (entry.observed.peers?.length ?? replicas) < replicas,
  );
  const growth = entries.findIndex(({ step }, at) => at > smaller && isFollowerStep(step));
  return recordsOf(smaller < 0 ? [] : entries.slice(0, growth < 0 ? undefined : growth));
}
