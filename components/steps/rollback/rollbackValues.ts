// Step rollback-values restores the Helm values from before the migration, and starts the server.
// Before: only the old store is at the root of the volume. The release has a record of its old Helm values.
// After: the release has its old values again, and the server's old config and image if the chart's defaults have
// changed. They have been applied once, the release is paused again, and the StatefulSet has one replica.
import { deliveryOf } from "../../release/deliveryOf.ts";
import { isLeftResumed } from "../../release/applyRelease.ts";
import { convergeRelease } from "../convergeRelease.ts";
import { originalValues } from "../../release/values/originalValues.ts";
import { isPaused } from "../../release/pause/pauseRecord.ts";
import { readLiveServer } from "../../release/oldServer/liveServer.ts";
import {
  Refused,
  type Step,
  type StepContext,
  type Facts,
  type Observation,
  runByHand,
} from "../../run/step.ts";
import { setGuard } from "../../server/volumeGuard.ts";
import { readServerState, type ServerState } from "../../server/serverState.ts";
import { kubectl, docsPath } from "../../config/commands.ts";
import { scale, stopServer } from "../../server/podControl.ts";
import { serverTag } from "../../release/oldServer/imageTags.ts";
import { readState, resultOf, oldStoreOf } from "../../run/state/readState.ts";
import { isSource } from "../../sources/sourceKinds.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "rollback-values": { file: "rollbackValues"; facts: Values };
  }
}

export const rollbackValues: Step<"rollback-values"> = {
  id: "rollback-values",
  reads: [],
  needsPause: true,

  async observe(ctx): Promise<Observation<"rollback-values">> {
    const current = await readServerState(ctx);
    const replicas = current.statefulSet.spec?.replicas ?? 0;
    const leftOpen = isLeftResumed(current.release);
    const applied = deliveryOf(ctx.input).isApplied(current.release);
    const isRestored = !current.valuesSelectRaft && replicas > 0 && !leftOpen && applied;
    const { fault } = await readLiveServer(ctx.kube, ctx.input);
    // Once the release is resumed, a chart that no longer fits the server is not the rollback's to correct.
    const isOver = !isPaused(current.release) && !(await readState(ctx)).rollback.isUnderWay;
    if (isRestored && (fault === undefined || isOver) && !(await isGuardLeft(ctx, current))) {
      return { state: "done", observed: { rendered: "file", replicas } };
    }
    if (!isPaused(current.release) && !leftOpen) {
      return {
        state: "refuse",
        hazard: "F72",
        why: "the release is not paused, so the old Helm values could be overwritten again",
        remedy: runByHand("rollback-begin"),
      };
    }
    if (current.valuesSelectRaft && originalValues(current.release) === undefined) {
      return {
        state: "refuse",
        hazard: "F96",
        why: "the release has no record of its old Helm values",
        remedy: `Restore the old Helm values by hand, as ${docsPath("rollback.md#by-hand")} describes.`,
      };
    }
    if (!current.isOnOldStore && (await resultOf(ctx, "rollback-swap")) === undefined) {
      return {
        state: "refuse",
        hazard: "F72",
        why: "Raft's files are not set aside yet, so the old server would start on a volume that still has them",
        remedy: runByHand("rollback-swap"),
      };
    }
    return { state: "todo", observed: { replicas, flipped: current.valuesSelectRaft } };
  },

  async act(ctx) {
    const { namespace, release: name } = ctx.input;
    const { isOnOldStore, pod0 } = await readServerState(ctx);
    await convergeRelease(ctx, { storage: "source" });
    // A server that still runs on the old storage was never stopped, so step rollback-swap had nothing to do.
    // That step normally removes the guard (the placeholder for vault.db that blocks a start on Raft), so
    // remove it here.
    if (isOnOldStore) await setGuard(ctx, "none", pod0?.spec?.nodeName);
    else if (await hasStartedWrongly(ctx)) await stopServer(ctx);
    // If no Helm upgrade was needed, the StatefulSet still has the 0 replicas that step rollback-stop set.
    if ((await readServerState(ctx)).statefulSet.spec?.replicas !== 1) {
      await scale(ctx.kube, namespace, name, 1);
    }
  },

  async verify(ctx): Promise<Facts<"rollback-values">> {
    const { valuesSelectRaft, statefulSet } = await readServerState(ctx);
    const replicas = statefulSet.spec?.replicas ?? 0;
    if (valuesSelectRaft) throw new Error("the release still selects Raft");
    const { fault } = await readLiveServer(ctx.kube, ctx.input);
    if (fault !== undefined) throw new Error(`the server would not start on its old store: ${fault}`);
    if (replicas !== 1) {
      throw new Refused(`the StatefulSet has ${replicas} replicas after the rollback, expected 1`, "I35", [
        "Scale the StatefulSet to one replica:",
        kubectl(["scale", "statefulset", ctx.input.release, "--replicas=1"]),
      ]);
    }
    return { rendered: "file", replicas };
  },
};

/** Returns true if the pod has started with what a chart's defaults gave it, before the values were corrected. */
async function hasStartedWrongly(ctx: StepContext): Promise<boolean> {
  const [{ pod0, status0, isOnOldStore }, { kind }] = await Promise.all([
    readServerState(ctx),
    oldStoreOf(ctx),
  ]);
  return kind.isMissingIn(serverTag(pod0)) || (isSource(status0?.storageType) && !isOnOldStore);
}

/** Returns true if step stop may have set the guard, which stays when the values for Raft are taken back. */
async function isGuardLeft(
  { journal }: StepContext,
  { release, isOnOldStore }: ServerState,
): Promise<boolean> {
  if (!isPaused(release) || !isOnOldStore) return false;
  const { step, after } = await readState({ journal });
  return after(step(["rollback-swap", "rollback-values"]).result).step("stop").hasStarted;
}
