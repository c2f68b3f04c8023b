import type { StepContext } from "../../run/step.ts";
import { readLiveServer } from "../../release/oldServer/liveServer.ts";
import { serverTag } from "../../release/oldServer/imageTags.ts";
import type { ServerState } from "../../server/serverState.ts";
import { resultOf, oldStoreOf } from "../../run/state/readState.ts";

/**
 * Returns true if the server runs on the old storage, or is starting and can only start on the old storage. The
 * rollback does not stop such a server again.
 */
export async function runsOnOldStore(ctx: StepContext, current: ServerState): Promise<boolean> {
  if (current.status0 !== undefined) return current.isOnOldStore;
  if (current.valuesSelectRaft || current.isMigrated || (current.statefulSet.spec?.replicas ?? 0) === 0)
    return false;
  // With OnDelete, the pod keeps an image that the StatefulSet no longer has.
  if ((await oldStoreOf(ctx)).kind.isMissingIn(serverTag(current.pod0))) return false;
  if ((await resultOf(ctx, "rollback-swap")) === undefined) return false;
  return (await readLiveServer(ctx.kube, ctx.input)).fault === undefined;
}
