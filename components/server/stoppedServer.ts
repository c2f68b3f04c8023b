import type { KnownStepId } from "../cluster/journal.ts";
import { isMarked } from "../release/pause/pauseRecord.ts";
import type { StepContext, Facts } from "../run/step.ts";
import { readServerState, type ServerState } from "./serverState.ts";
import { readState } from "../run/state/readState.ts";

/**
 * Returns true once the cutover has suspended the release and has also stopped the server or switched it to
 * Raft. From then on, resuming the release would do harm.
 */
export async function isPastStop(ctx: StepContext): Promise<boolean> {
  // The journal entry "found" (the work was already done) also counts: if step pause, which suspends the
  // release, was killed just before it finished, the next run records "found" instead of "done".
  const paused = (await readState(ctx)).step("pause").hasPassed;
  if (!paused) return false;
  const { isMigrated, valuesSelectRaft, statefulSet } = await readServerState(ctx);
  return isMigrated || valuesSelectRaft || statefulSet.spec?.replicas === 0;
}

/**
 * Returns what a step recorded when it last finished, but only during an outage: the release is suspended, and
 * the server is stopped or sealed, or it serves on Raft and no run has recorded that yet. The step then reuses that
 * result. Every step runs again in a new stack or after a change of the config, and neither a failed node nor
 * a missing key, file or tool may block the steps that bring OpenBao back.
 */
export async function factsWhileDown<S extends string>(
  ctx: StepContext,
  step: KnownStepId<S>,
  { release, status0, statefulSet, isMigrated }: ServerState,
): Promise<Facts<S> | undefined> {
  if (!isMarked(release)) return undefined;
  const migration = await readState(ctx);
  const isServing = status0?.sealed === false && statefulSet.spec?.replicas !== 0;
  if (isServing && !(isMigrated && migration.phase.name === "switching")) return undefined;
  return migration.step<S>(step).outcome?.observed;
}
