import type { StepContext } from "../../run/step";
import { rendersRaft } from "../../server/renderedConfig";
import type { ServerState } from "../../server/serverState";

/**
 * Returns true if the server runs on file storage, or is starting and can only start on file storage. The
 * rollback does not stop such a server again.
 */
export async function runsOnFileStorage(ctx: StepContext, current: ServerState): Promise<boolean> {
  if (current.status0?.storageType === "file") return true;
  if (current.valuesSelectRaft || current.isMigrated || (current.statefulSet.spec?.replicas ?? 0) === 0)
    return false;
  return (await ctx.journal.done("rollback-swap")) !== undefined && !(await rendersRaft(ctx));
}
