import { z } from "zod";
import { MIGRATION_METHODS, type MethodName } from "./migrationMethod.ts";

/** The rollback modes that keep every write. */
export const WRITE_KEEPING_MODES = ["keep-writes", "one-node"] as const;
/** The names of the modes are also values of the config key `rollback`. */
export const ROLLBACK_MODES = [...WRITE_KEEPING_MODES, "discard-writes"] as const;

export type WriteKeepingMode = (typeof WRITE_KEEPING_MODES)[number];
export type RollbackMode = (typeof ROLLBACK_MODES)[number];

/** The rollback modes that end on the old storage. */
export const TO_OLD_STORAGE: readonly RollbackMode[] = ["keep-writes", "discard-writes"];

export const rollbackSchema = z
  .literal([false, true, ...ROLLBACK_MODES])
  .default(false)
  .describe(
    "rolls the migration back instead of continuing it: true or keep-writes (to the single server as it was, keeping every write), one-node (to one node on Raft, keeping every write), or discard-writes (to the old store as it was at the cutover, losing all later writes)",
  );

/**
 * Returns the rollback mode that the config key `rollback` requests, or undefined if it requests no rollback.
 * The value `true` stands for the mode that goes back furthest and keeps every write.
 */
export function requestedRollbackMode({
  rollback,
  carry,
}: {
  readonly rollback: z.output<typeof rollbackSchema>;
  readonly carry: MethodName;
}): RollbackMode | undefined {
  if (rollback !== true) return rollback || undefined;
  return MIGRATION_METHODS[carry].copiesEntries ? "keep-writes" : "one-node";
}
