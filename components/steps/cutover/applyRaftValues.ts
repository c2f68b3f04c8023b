// Applies the Helm values for Raft while the old server is still running, so that the outage does not include
// the Helm upgrade. The server reads the new config at its next start. Until the data is copied, a
// placeholder in place of vault.db (the guard) makes every start on Raft fail.
import { isDeepStrictEqual } from "node:util";
import { applyRelease, pauseIfLeftResumed } from "../../release/applyRelease";
import { deliveryOf } from "../../release/deliveryOf";
import { raftLayer } from "../../release/values/raftLayer";
import { raftTarget } from "../../release/values/raftTarget";
import { storeFacts } from "../../run/storeFacts";
import { Refused, type StepContext } from "../../run/step";
import { labelActive } from "../../server/activeLabel";
import { rendersRaft } from "../../server/renderedConfig";
import { isBlockedByGuard, setGuard } from "../../server/volumeGuard";
import { hasNodeId, readServerState, type ServerState } from "../../server/serverState";
import { commandsOf, remedyOf } from "../../config/remedy";
import { rollback } from "../../config/commands";
import { refuseLosingEdits } from "../editGuard";
import { rememberObjects } from "../../release/edits/objectsBefore";

/**
 * Applies the Helm values for Raft, unless an interrupted run or the user has applied them already.
 * @throws Refused if the values could not be applied and OpenBao is still available (F54)
 */
export async function applyRaftValues(ctx: StepContext, current: ServerState): Promise<void> {
  const { kube, input, journal } = ctx;
  const { release, pod0 } = current;
  const delivery = deliveryOf(input);
  await labelActive(ctx, current, true);
  if ((await rendersRaft(ctx)) && (delivery.isApplied(release) || isGoingDown(ctx, current)))
    return pauseIfLeftResumed(ctx);
  if (!(await rendersRaft(ctx))) {
    await refuseLosingEdits(ctx);
    await rememberObjects(ctx);
  }
  const config = await raftTarget(kube, input, release, storeFacts(await journal.entries()));
  await setGuard(ctx, "raft", pod0?.spec?.nodeName);
  const { server } = raftLayer(config, input.delivery);
  // Set the replicas explicitly. The chart's default is 3, which would start two empty nodes at once (H5).
  await delivery.patchValues(ctx, { server: { ...server, ha: { ...server.ha, replicas: 1 } } });
  try {
    await applyRelease(ctx, async () =>
      (await rendersRaft(ctx)) ? undefined : "the server's ConfigMap still selects file storage",
    );
  } catch (error) {
    if (!(error instanceof Refused) || error.hazard !== "F54") throw error;
    return continueIfDown(ctx, error);
  }
}

/**
 * Handles a failed Helm upgrade. Helm may fail on its last objects, after the StatefulSet has already
 * replaced the pod. In that case the migration continues, because that is the fastest way to end the outage.
 * @throws Refused if OpenBao is still available
 */
async function continueIfDown(ctx: StepContext, failure: Refused): Promise<void> {
  const [now, rendered] = await Promise.all([readServerState(ctx), rendersRaft(ctx)]);
  if (rendered && isGoingDown(ctx, now)) {
    ctx.log(
      `${failure.message}\nThe server is down, because that upgrade has replaced its pod. The migration continues, because that is the fastest way to make OpenBao available again`,
    );
    return;
  }
  const state = rendered
    ? "OpenBao is still available. But its config already selects Raft, so the server would stay down after a restart: continue or roll back soon"
    : "OpenBao is still available";
  const rollBack = rollback("keep-writes");
  const isOffered = commandsOf(failure.remedy).some((command) => isDeepStrictEqual(command, rollBack));
  const more =
    rendered && ctx.input.path.fromFileStorage && !isOffered
      ? ["To roll back instead, keeping every write:", rollBack]
      : [];
  throw new Refused(`${state}. ${failure.why}`, failure.hazard, [...remedyOf(failure), ...more]);
}

/**
 * Returns true if the StatefulSet's pod template is configured for Raft, and the old server is down or is
 * being replaced.
 */
export function isGoingDown(ctx: StepContext, current: ServerState): boolean {
  const { statefulSet, pod0 } = current;
  if (!hasNodeId(statefulSet.spec?.template)) return false;
  const isReplaced = statefulSet.spec?.updateStrategy?.type === "RollingUpdate" && !hasNodeId(pod0);
  return isReplaced || isBlockedByGuard(ctx, current);
}
