// Repeats the copy to Raft if the old server has run again. Between the copy (step carry) and the first start
// on Raft, somebody may start the old server by hand to end the outage. What clients write then is only in
// the old store, and would be missing on Raft (F68).
import type { StepContext } from "../../run/step.ts";
import { runMigrateJob, LIVE_COPY, assertCopied } from "./runMigrateJob.ts";
import type { ServerState } from "../../server/serverState.ts";
import { stopServer } from "../../server/podControl.ts";
import { resultOf } from "../../run/state/readState.ts";

/**
 * Returns true if a server may have run on the old store since step carry copied it to Raft. Call this
 * before the first start on Raft.
 */
export async function mayHaveServed(ctx: StepContext, current: ServerState): Promise<boolean> {
  if (!ctx.input.method.copiesEntries || current.isMigrated) return false;
  const { metadata, spec } = current.statefulSet;
  if (current.pod0 !== undefined || (spec?.replicas ?? 0) > 0) return true;
  // Every scaling increments the StatefulSet's generation, so scaling up and down again is detected too.
  const carried = (await resultOf(ctx, "carry"))?.observed.generation;
  return carried !== metadata?.generation;
}

/**
 * Stops openbao-0 and runs the Job again that copies the old store to Raft. The Job keeps the Raft store
 * if it is still up to date, and otherwise rebuilds it from the old store. The StatefulSet is left at 0
 * replicas.
 * @throws Refused if both the old store and the Raft store were written to
 */
export async function repeatMigrateJob(ctx: StepContext<"trial">): Promise<void> {
  ctx.log(
    `${ctx.input.release}-0 may have served clients from the old store after the data was copied to Raft. The program stops the server and copies the data again`,
  );
  await stopServer(ctx);
  const result = await runMigrateJob(ctx);
  // A server has already run on the Raft store and the old store is unchanged, so the Raft store has the
  // newest data.
  if (result.exitCode === LIVE_COPY) return;
  assertCopied(result);
  await ctx.journal.append({ step: "carry", beat: "done", observed: result.facts });
}
