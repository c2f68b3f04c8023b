import { isEntryOf, type Known } from "../cluster/journal";
import { isMarked } from "../release/pause/pauseRecord";
import type { StepContext, Facts } from "../run/step";
import { readServerState, type ServerState } from "./serverState";

/** True once the server was stopped, or runs on Raft: from here on a resumed Flux does harm. */
export async function isPastStop(ctx: StepContext): Promise<boolean> {
  // If the pause was killed at its end, the next run has found its work done.
  const paused = (await ctx.journal.entries()).some(isEntryOf("pause", "done", "found"));
  if (!paused) return false;
  const { moved, flipped, statefulSet } = await readServerState(ctx);
  return moved || flipped || statefulSet.spec?.replicas === 0;
}

/**
 * What this step found when it was done, while the server is down in the pause; else nothing. A changed timeout runs each
 * step again, and a node that was lost since must not keep the server from coming back.
 */
export async function factsWhileDown<S extends string>(
  ctx: StepContext,
  step: Known<S>,
  { release, status0 }: ServerState,
): Promise<Facts<S> | undefined> {
  if (!isMarked(release) || status0?.sealed === false) return undefined;
  return (await ctx.journal.entries()).findLast(isEntryOf<S>(step, "done", "found"))?.observed;
}
