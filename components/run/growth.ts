// The config key `replicas` can be raised after stage replicas has passed. The next run then repeats parts of the migration.
import { lastDone, type JournalEntry } from "../cluster/journal.ts";
import type { Stage } from "../config/configSchema.ts";

/** The number of Raft nodes when stage replicas last ended, or undefined if it has not ended yet. */
export function recordedNodeCount(entries: readonly JournalEntry[]): number | undefined {
  return lastDone(entries, "apply-replicas")?.observed.peers?.length;
}

/** True if the stage has passed with fewer nodes than `replicas`, and has to run again for that reason. */
export function repeatsForMoreNodes(
  stage: Stage,
  entries: readonly JournalEntry[],
  replicas: number,
): boolean {
  if (stage === "replicas") return (recordedNodeCount(entries) ?? replicas) < replicas;
  // The failover and the restarts are repeated only if they ran with a single node.
  return stage === "verify" && replicas > 1 && lastDone(entries, "services")?.observed.replicas === 1;
}
