// Applies the Helm values for Raft while the old server is still running, so that the outage does not include
// the Helm upgrade. The server reads the new config at its next start. Until the data is copied, a
// placeholder in place of vault.db (the guard) makes every start on Raft fail.
import { pauseIfLeftResumed } from "../../release/applyRelease.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { rememberObjects } from "../../release/edits/objectsBefore.ts";
import { keepFileConfig } from "../../release/pause/fileConfig.ts";
import { mergedChanges } from "../../release/values/mergeValues.ts";
import { raftLayer } from "../../release/values/raftLayer.ts";
import { raftTarget } from "../../release/values/raftTarget.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { storeFacts } from "../../run/storeFacts.ts";
import { labelActive } from "../../server/activeLabel.ts";
import { rendersRaft } from "../../server/renderedConfig.ts";
import { hasNodeId, readServerState, type ServerState } from "../../server/serverState.ts";
import { isBlockedByGuard, setGuard } from "../../server/volumeGuard.ts";
import { convergeRelease } from "../convergeRelease.ts";
import { refuseLosingEdits } from "../editGuard.ts";
import { askForRaftValues } from "./awaitRaftValues.ts";
import { replicaValues } from "../../chart/modes.ts";
import type { RaftConfigFields } from "../../run/stepInput.ts";
import { mayReplacePods } from "../../cluster/updateStrategy.ts";
import { readState } from "../../run/state/readState.ts";

/**
 * Has the Helm values for Raft applied, with the settings that the store needs now.
 * @throws Refused if the values could not be applied, unless they have replaced the server's pod (F54)
 */
export async function applyRaftValues(
  ctx: StepContext<RaftConfigFields | "discardEdits" | "valuesFile">,
  current: ServerState,
): Promise<void> {
  const { kube, input, journal } = ctx;
  const delivery = deliveryOf(input);
  await labelActive(ctx, current, true);
  const isRendered = await rendersRaft(ctx);
  if (isRendered && current.valuesSelectRaft && isGoingDown(ctx, current)) return pauseIfLeftResumed(ctx);
  await recordOldObjects(ctx);
  const store = { ...storeFacts(await readState({ journal })), isBeforeCopy: true };
  const layer = raftLayer(await raftTarget(kube, input, current.release, store), input.delivery);
  // Set the replicas explicitly. The chart's default is 3, which would start two empty nodes at once (H5).
  const values = mergedChanges(layer, replicaValues(1));
  if (!isRendered || !delivery.isApplied(current.release))
    await setGuard(ctx, "raft", current.pod0?.spec?.nodeName);
  if (delivery.userAppliesValues) {
    await delivery.patchValues(ctx, values);
    return askForRaftValues(ctx);
  }
  try {
    await convergeRelease(ctx, { storage: "raft", values });
  } catch (error) {
    // Helm may fail on its last objects, after the StatefulSet has already replaced the pod.
    if (!(error instanceof Refused) || error.hazard !== "F54") throw error;
    if (!(await rendersRaft(ctx)) || !isGoingDown(ctx, await readServerState(ctx))) throw error;
    ctx.log(
      `${error.message}\nThe server is down, because that upgrade has replaced its pod. The migration continues, because that is the fastest way to make OpenBao available again`,
    );
  }
}

/** Checks and keeps what the values for Raft are about to change. Does nothing once the server's config selects Raft. */
export async function recordOldObjects(ctx: StepContext<"discardEdits">): Promise<void> {
  if (await rendersRaft(ctx)) return;
  await refuseLosingEdits(ctx);
  await rememberObjects(ctx);
  if (!deliveryOf(ctx.input).readsValues) await keepFileConfig(ctx);
}

/**
 * Returns true if the StatefulSet's pod template is configured for Raft, and the old server is down or is
 * being replaced.
 */
export function isGoingDown(ctx: StepContext, current: ServerState): boolean {
  const { statefulSet, pod0 } = current;
  if (!hasNodeId(statefulSet.spec?.template)) return false;
  const isReplaced = mayReplacePods(statefulSet) && !hasNodeId(pod0);
  return isReplaced || isBlockedByGuard(ctx, current);
}
