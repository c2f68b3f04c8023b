import { MISSING_TOOL, throwUnlessSucceeded, NO_STORE } from "../jobs/jobResult.ts";
import { runJob } from "../jobs/nodeJob.ts";
import { guardJob, type Guard } from "../jobs/stepJobs.ts";
import type { StepContext } from "../run/step.ts";
import { VOLUME_FULL } from "../run/setAside.ts";
import type { ServerState } from "./serverState.ts";

/**
 * Blocks servers from starting on one of the two stores (file storage or Raft) on the volume of openbao-0, or
 * unblocks both. Without this guard, a restart with the wrong Helm values would serve a store that is empty
 * or out of date.
 * @returns for the guard "file", the digest of the files that have the issuers of identity tokens, or "" if there are none
 */
export async function setGuard(ctx: StepContext, guard: Guard, node: string | undefined): Promise<string> {
  const result = await runJob(ctx, guardJob(ctx.input, guard, node));
  throwUnlessSucceeded(result, {
    20: [
      "next to the old store, the volume contains a Raft store that this program did not create, and that is initialised or in use. Check what that store contains, and then move vault.db and the folder raft elsewhere",
      "F19",
    ],
    22: NO_STORE,
    24: VOLUME_FULL,
    29: MISSING_TOOL,
  });
  return String(result.facts["issuerFiles"] ?? "");
}

/**
 * Returns true if openbao-0 was restarted with the Helm values for Raft before its data was migrated. The
 * placeholder in place of vault.db (the guard) then keeps the server from starting.
 */
export function isBlockedByGuard(
  { input }: StepContext,
  { isMigrated, valuesSelectRaft, status0 }: ServerState,
): boolean {
  return input.method.copiesEntries && valuesSelectRaft && !isMigrated && status0 === undefined;
}
