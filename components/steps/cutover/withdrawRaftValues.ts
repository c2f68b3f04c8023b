// Takes the Helm values for Raft back if the cutover ends before it has stopped the old server. With those values and
// without its data on Raft, that server would stay down after its next restart.
import { LeaseHeld } from "../../cluster/lease.ts";
import { own } from "../../config/commands.ts";
import { remedyOf, withRemedy, type RemedyPart } from "../../config/remedy.ts";
import { isLeftResumed } from "../../release/applyRelease.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { restoreFileConfig } from "../../release/pause/fileConfig.ts";
import { isPaused } from "../../release/pause/pauseRecord.ts";
import { whilePaused } from "../../release/pause/pauseWatch.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { removeCopyContainer } from "../../server/copyInPod.ts";
import { endBackOff } from "../../server/podControl.ts";
import { rendersRaft } from "../../server/renderedConfig.ts";
import { hasNodeId, readServerState } from "../../server/serverState.ts";
import { convergeRelease } from "../convergeRelease.ts";
import { isGoingDown } from "./applyRaftValues.ts";
import { readLiveServer } from "../../release/oldServer/liveServer.ts";
import { askForPins } from "../../release/oldServer/askForPins.ts";
import { readState } from "../../run/state/readState.ts";
import { isSource } from "../../sources/sourceKinds.ts";
import { isOldStorage } from "../../run/state/migrationState.ts";

const REVERT_VALUES =
  "Your deployment tool still has the Helm values for Raft. Revert them there, and apply them again when the next run asks for them. With Argo CD, sync by hand, because the automatic sync is off.";

/**
 * Takes the values back after a step has failed, whatever the cause, and adds to the error's remedy what a restart of
 * the server would do now. It leaves a release alone that another run or somebody else (F53) has taken over.
 */
export async function withdrawAfter(ctx: StepContext, error: Error): Promise<void> {
  if (error instanceof LeaseHeld || (error instanceof Refused && error.hazard === "F53")) return;
  if (!(await hasValuesAheadOfData(ctx).catch(() => false))) return;
  const outcome = await whilePaused(ctx, withdrawRaftValues).catch(async (failure: Error) => {
    const cause = failure instanceof Refused ? failure.why : failure.message;
    const { fault } = await readLiveServer(ctx.kube, ctx.input).catch(() => ({
      fault: "its config may select Raft",
    }));
    return fault !== undefined
      ? [
          `DO NOT RESTART the server: it would stay down, because ${fault}, and that could not be undone (${cause}). This command tries again:`,
          own("repair"),
        ]
      : [
          `The server's config selects the old storage, but other objects may have the values for Raft (${cause}).`,
        ];
  });
  withRemedy(error, [...remedyOf(error), ...outcome]);
}

/**
 * Returns true if the paused release has values for Raft, while the old server's pod runs on the old storage, or would do so
 * with its old config. A server that these values are replacing gets back faster if the cutover continues.
 */
export async function hasValuesAheadOfData(ctx: StepContext): Promise<boolean> {
  if (!ctx.input.method.copiesEntries) return false;
  const [now, migration] = await Promise.all([readServerState(ctx), readState(ctx)]);
  const { release, statefulSet, pod0, status0 } = now;
  const isStopped =
    migration.step("stop").hasPassed ||
    statefulSet.spec?.replicas === 0 ||
    pod0?.metadata?.deletionTimestamp !== undefined;
  if (isStopped || isGoingDown(ctx, now) || !(isPaused(release) || isLeftResumed(release))) return false;
  // With the defaults of a newer chart, that pod has started on an empty PebbleDB store.
  const hasOldPod =
    status0 === undefined ? !hasNodeId(statefulSet.spec?.template) : isSource(status0.storageType);
  // An earlier withdrawal may have left the defaults of a chart that has changed during the pause.
  const hasFault = async (): Promise<boolean> =>
    migration.step(["stop", "ask-raft-values"]).hasStarted &&
    !isOldStorage(migration, (await readLiveServer(ctx.kube, ctx.input)).storage);
  return hasOldPod && (now.valuesSelectRaft || (await rendersRaft(ctx)) || (await hasFault()));
}

/**
 * Gives the server its config for the old storage back. The placeholder in place of vault.db (the guard) stays, because a
 * server on the old storage ignores it.
 * @returns what was done, and what the user has to do
 */
export async function withdrawRaftValues(ctx: StepContext): Promise<RemedyPart[]> {
  const delivery = deliveryOf(ctx.input);
  await removeCopyContainer(ctx);
  // A pod that has started with that container in the meantime may already have the data on Raft.
  if (!(await hasValuesAheadOfData(ctx))) return [];
  if (delivery.userAppliesValues) {
    await delivery.pauseAutoSync?.(ctx);
    await restoreFileConfig(ctx);
  } else {
    await convergeRelease(ctx, { storage: "source" });
    await delivery.removeRaftObjects(ctx);
  }
  await endBackOff(ctx, `${ctx.input.release}-0`);
  return delivery.userAppliesValues
    ? ["The server's ConfigMap was set back to the old storage.", REVERT_VALUES, ...(await askForPins(ctx))]
    : ["The Helm values for Raft were taken back, and the server stays on the old storage."];
}
