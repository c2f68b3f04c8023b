// Step ask-raft-values asks the user to apply the Helm values for Raft, and waits for them.
// Before: the delivery is external. OpenBao is available on the old storage, and the
// trial migration has passed.
// After: that tool has applied the Helm values for Raft, as the preview showed them. The server is still
// running, and reads the new config at its next start. Until the data is copied, a placeholder in place of
// vault.db (the guard) makes every start on Raft fail. Argo CD's automatic sync is paused.
import { deliveryOf } from "../../release/deliveryOf.ts";
import { hasResumed, isPaused } from "../../release/pause/pauseRecord.ts";
import { Refused, type Facts, type Step, type Observation, FORGET_STEPS } from "../../run/step.ts";
import { labelActive } from "../../server/activeLabel.ts";
import { setGuard } from "../../server/volumeGuard.ts";
import { readServerState } from "../../server/serverState.ts";
import { refuseUnplannedChanges } from "../editGuard.ts";
import { recordOldObjects } from "./applyRaftValues.ts";
import { askForRaftValues, describeMissingValues } from "./awaitRaftValues.ts";
import { withdrawAfter } from "./withdrawRaftValues.ts";
import { VALUES } from "../../chart/values.ts";
import { UNLESS_SHARED } from "../../release/deliveryAdvice.ts";
import { resultOf } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "ask-raft-values": { file: "askRaftValues"; facts: OnNode & Values & { moved: boolean } };
  }
}

const READS = ["discardEdits", "valuesFile"] as const;

export const askRaftValues: Step<"ask-raft-values", typeof READS> = {
  id: "ask-raft-values",
  reads: READS,
  needsPause: true,

  async observe(ctx): Promise<Observation<"ask-raft-values">> {
    const current = await readServerState(ctx);
    const done = await resultOf(ctx, "ask-raft-values");
    const isPastCarry =
      current.isMigrated || (await resultOf(ctx, "carry")) !== undefined || (await hasResumed(ctx));
    if (current.valuesSelectRaft && (isPastCarry || done !== undefined))
      return { state: "done", observed: done?.observed ?? { rendered: "raft" } };
    if (!isPaused(current.release)) {
      return {
        state: "refuse",
        hazard: "F72",
        why: "step pause has not run, or somebody deleted the Secret that records the pause",
        remedy: FORGET_STEPS,
      };
    }
    if (current.status0?.storageType === "raft" && !current.status0.initialized) {
      return {
        state: "refuse",
        hazard: "F56",
        why: `OpenBao is NOT available: the Helm values for Raft were applied before this step asked for them, and ${ctx.input.release}-0 has started on an empty Raft store. The data is intact`,
        remedy: `Do not initialise the server. Revert those values. ${UNLESS_SHARED} The status then says when to replace the pod.`,
      };
    }
    const strategy = current.statefulSet.spec?.updateStrategy?.type;
    if (strategy !== "OnDelete" && !current.valuesSelectRaft) {
      return {
        state: "refuse",
        hazard: "F91",
        why: `the StatefulSet has updateStrategy ${strategy ?? "RollingUpdate"}, so the server would stop as soon as the Helm values for Raft are applied. Set ${VALUES.updateStrategyType} to OnDelete, the chart's default, and apply that change first`,
      };
    }
    return { state: "todo", observed: { node: current.pod0?.spec?.nodeName, moved: current.isMigrated } };
  },

  async act(ctx) {
    const current = await readServerState(ctx);
    const { isMigrated, pod0 } = current;
    await recordOldObjects(ctx);
    await labelActive(ctx, current, true);
    if (!isMigrated) await setGuard(ctx, "raft", pod0?.spec?.nodeName);
    await askForRaftValues(ctx);
    await refuseUnplannedChanges(ctx);
    if (!isMigrated) await deliveryOf(ctx.input).pauseAutoSync?.(ctx);
  },

  async verify(ctx): Promise<Facts<"ask-raft-values">> {
    const problem = await describeMissingValues(ctx);
    if (problem === undefined) return { rendered: "raft" };
    throw new Refused(`somebody has reverted the Helm values for Raft: ${problem}. Apply them again`, "F53");
  },

  recover: withdrawAfter,
};
