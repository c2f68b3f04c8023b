import { z } from "zod";

/** The rollback modes that keep every write. Their names are also values of the config key `rollback`. */
export const WRITE_KEEPING_MODES = ["keep-writes", "one-node"] as const;

export type WriteKeepingMode = (typeof WRITE_KEEPING_MODES)[number];
export type RollbackMode = WriteKeepingMode | "discard-writes";

/** The rollback modes that end on file storage. */
export const TO_FILE_STORAGE: readonly RollbackMode[] = ["keep-writes", "discard-writes"];

export const rollbackSchema = z
  .literal([false, true, ...WRITE_KEEPING_MODES])
  .default(false)
  .describe(
    "rolls the migration back instead of continuing it: keep-writes (to the single server as it was, keeping every write), one-node (to one node on Raft, keeping every write), or true (to the file storage as it was at the cutover, losing all later writes)",
  );

/**
 * Returns the rollback mode that the config key `rollback` requests, or undefined if it requests no rollback.
 */
export function requestedRollbackMode({
  rollback,
}: {
  readonly rollback: z.output<typeof rollbackSchema>;
}): RollbackMode | undefined {
  return typeof rollback === "string" ? rollback : rollback ? "discard-writes" : undefined;
}

/** Returns the value of the config key `rollback` that requests a rollback mode. */
export function rollbackValue(mode: RollbackMode): string {
  return mode === "discard-writes" ? "true" : mode;
}
