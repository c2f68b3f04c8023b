// Step flip leaves the StatefulSet as the Helm values for Raft describe it.
// Before: the data is copied to Raft, or the old store has been moved to another folder. The release selects
// Raft and is still paused.
// After: the Helm values for Raft are applied, the StatefulSet has one replica, and its pod template no longer
// has the init container that copied the data.
import { hasCopyContainer } from "../../cluster/copyContainer.ts";
import { removeCopyContainer } from "../../server/copyInPod.ts";
import { waitForFirstAnswer } from "./firstAnswer.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { pauseIfLeftResumed } from "../../release/applyRelease.ts";
import { convergeRelease } from "../convergeRelease.ts";
import { repeatMigrateJob, mayHaveServed } from "./repeatMigrateJob.ts";
import { hasResumed, isPaused } from "../../release/pause/pauseRecord.ts";
import { Refused, type Step, type StepContext, type Facts, type Observation } from "../../run/step.ts";
import { hasNodeId, readServerState, type ServerState } from "../../server/serverState.ts";
import { wantedReplicas } from "../../release/release.ts";
import { rendersRaft } from "../../server/renderedConfig.ts";
import { readStatefulSet } from "../../server/serverPods.ts";
import { scale } from "../../server/podControl.ts";
import { replicaValues } from "../../chart/modes.ts";
import { resultOf } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    flip: { file: "flip"; facts: Values };
  }
}

const READS = ["trial"] as const;

export const flip: Step<"flip", typeof READS> = {
  id: "flip",
  reads: READS,
  needsPause: true,

  async observe(ctx): Promise<Observation<"flip">> {
    const current = await readServerState(ctx);
    if (await hasResumed(ctx)) return { state: "done", observed: { note: "landed" } };
    const rendered = await rendersRaft(ctx);
    if (rendered && hasCopiedInPod(current)) return { state: "todo", observed: { rendered: "raft" } };
    const started = (current.statefulSet.spec?.replicas ?? 0) > 0;
    // A Helm upgrade that failed on its last objects is repeated only after OpenBao is available again.
    const canWait = hasNodeId(current.statefulSet.spec?.template) && current.status0?.sealed !== false;
    if (
      rendered &&
      started &&
      isPaused(current.release) &&
      (deliveryOf(ctx.input).isApplied(current.release) || canWait)
    )
      return { state: "done", observed: { rendered: "raft" } };
    if (!current.valuesSelectRaft) {
      return {
        state: "refuse",
        hazard: "F53",
        why: deliveryOf(ctx.input).userAppliesValues
          ? "somebody has reverted the Helm values for Raft. Nothing is lost: apply them again, as step ask-raft-values showed them"
          : "the release does not have the Helm values for Raft yet",
      };
    }
    // A migration from the old storage does not rely on the journal here: `act` reruns the Job that copies the
    // data to Raft, and that Job inspects the volume.
    const { copiesEntries, readyBy } = ctx.input.method;
    if (!copiesEntries && !current.isMigrated && (await resultOf(ctx, readyBy)) === undefined) {
      return {
        state: "refuse",
        hazard: "F72",
        why: "the journal does not record that the old store was set aside, so the new Raft server could start on the old store",
      };
    }
    return { state: "todo", observed: { rendered: rendered ? "raft" : "file" } };
  },

  async act(ctx) {
    const current = await readServerState(ctx);
    await removeCopyContainer(ctx);
    if (hasCopiedInPod(current) && (await rendersRaft(ctx))) return;
    if (await needsNewVerification(ctx, current)) await repeatMigrateJob(ctx);
    // Set the replicas explicitly. The chart's default is 3, which would start three empty nodes at once
    // (H5).
    if (!current.isMigrated && wantedReplicas(current.release) !== 1)
      await deliveryOf(ctx.input).patchValues(ctx, replicaValues(1));
    const applied = !current.isMigrated && (await onlyNeedsScaling(ctx, current));
    if (applied && (await mayHaveServed(ctx, current))) await repeatMigrateJob(ctx);
    await (applied ? pauseIfLeftResumed(ctx) : convergeRelease(ctx, { storage: "raft" }, true));
    // An apply does not start the server if the values have the same replica count as before.
    if ((await readStatefulSet(ctx)).spec?.replicas === 0)
      await scale(ctx.kube, ctx.input.namespace, ctx.input.release, 1);
  },

  async verify(ctx): Promise<Facts<"flip">> {
    const current = await readServerState(ctx);
    const replicas = current.statefulSet.spec?.replicas ?? 0;
    if (!current.isMigrated && replicas !== 1) {
      throw new Refused(
        `the StatefulSet has ${replicas} replicas after the Helm values for Raft were applied, expected 1`,
        "I35",
      );
    }
    await waitForFirstAnswer(ctx);
    return { rendered: "raft", replicas };
  },
};

function hasCopiedInPod({ statefulSet: { spec } }: ServerState): boolean {
  return hasCopyContainer(spec?.template) && spec?.replicas !== 0;
}

/**
 * Returns true if the copy on Raft has to be verified again. Either the old store may have newer writes,
 * or the journal has no record of the step that makes the copy (carry), so the copy may not exist (F5, F40).
 */
async function needsNewVerification(ctx: StepContext, current: ServerState): Promise<boolean> {
  if (!ctx.input.method.copiesEntries || current.isMigrated) return false;
  if ((await resultOf(ctx, "carry")) === undefined) return true;
  return !(await rendersRaft(ctx)) && (await mayHaveServed(ctx, current));
}

/**
 * Returns true if the Helm values for Raft are in effect, so that the StatefulSet only has to be scaled up. A
 * server that ran on Raft before the migration has always had these values. For a server on the old storage,
 * they were applied before the server was stopped.
 */
async function onlyNeedsScaling(ctx: StepContext, { release, statefulSet }: ServerState): Promise<boolean> {
  if (!(await rendersRaft(ctx))) return false;
  if (!ctx.input.method.copiesEntries) return true;
  return (
    (statefulSet.spec?.replicas ?? 0) === 0 &&
    (release.lastApply.hasAppliedObjects || hasNodeId(statefulSet.spec?.template))
  );
}
