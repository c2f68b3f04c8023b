// Step ask-raft-values asks the user to apply the Helm values for Raft, and waits for them.
// Before: the delivery is external. OpenBao is available on file storage, and the
// trial migration has passed.
// After: that tool has applied the Helm values for Raft, as the preview showed them. The server is still
// running, and reads the new config at its next start. Until the data is copied, a placeholder in place of
// vault.db (the guard) makes every start on Raft fail. Argo CD's automatic sync is paused.
import { isRenderedFrom } from "../../openbao/config/configValue";
import { haRaftConfig } from "../../openbao/config/targetValues";
import { deliveryOf } from "../../release/deliveryOf";
import { keepFileConfig } from "../../release/pause/fileConfig";
import { hasResumed, isPaused } from "../../release/pause/pauseRecord";
import { raftValuesToApply, showValues } from "../../release/values/valuesToApply";
import {
  Refused,
  type Facts,
  type Step,
  type StepContext,
  type Observation,
  FORGET_STEPS,
} from "../../run/step";
import { until, keepWaiting } from "../../run/until";
import { labelActive } from "../../server/activeLabel";
import { renderedText } from "../../server/renderedConfig";
import { setGuard } from "../../server/volumeGuard";
import { hasNodeId, readServerState } from "../../server/serverState";
import { refuseLosingEdits, refuseUnplannedChanges } from "../editGuard";
import { rememberObjects } from "../../release/edits/objectsBefore";
import { withdrawOnRefusal } from "./withdrawRaftValues";
import { startTimeLimit } from "../../openbao/quota/rateLimited";

declare module "../../cluster/stepFacts" {
  interface StepRegistry {
    "ask-raft-values": { file: "askRaftValues"; facts: OnNode & Values & { moved: boolean } };
  }
}

/** How often the waiting step looks for new edits, which the user's apply would undo, too. */
const REFRESH_SECONDS = 3;

export const askRaftValues: Step<"ask-raft-values"> = {
  id: "ask-raft-values",
  needsPause: true,

  async observe(ctx): Promise<Observation<"ask-raft-values">> {
    const current = await readServerState(ctx);
    const done = await ctx.journal.done("ask-raft-values");
    const isPastCarry =
      current.isMigrated || (await ctx.journal.done("carry")) !== undefined || (await hasResumed(ctx));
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
        remedy:
          "Do not initialise the server. Revert those values. The status then says when to replace the pod.",
      };
    }
    const strategy = current.statefulSet.spec?.updateStrategy?.type;
    if (strategy !== "OnDelete" && !current.valuesSelectRaft) {
      return {
        state: "refuse",
        hazard: "F91",
        why: `the StatefulSet has updateStrategy ${strategy ?? "RollingUpdate"}, so the server would stop as soon as the Helm values for Raft are applied. Set server.updateStrategyType to OnDelete, the chart's default, and apply that change first`,
      };
    }
    return { state: "todo", observed: { node: current.pod0?.spec?.nodeName, moved: current.isMigrated } };
  },

  async act(ctx) {
    const current = await readServerState(ctx);
    const { isMigrated, pod0 } = current;
    if (!current.valuesSelectRaft) {
      await refuseLosingEdits(ctx);
      await rememberObjects(ctx);
    }
    await keepFileConfig(ctx);
    await labelActive(ctx, current, true);
    if (!isMigrated) await setGuard(ctx, "raft", pod0?.spec?.nodeName);
    await untilApplied(ctx);
    await withdrawOnRefusal(ctx, () => refuseUnplannedChanges(ctx));
    if (!isMigrated) await deliveryOf(ctx.input).pauseAutoSync?.(ctx);
  },

  async verify(ctx): Promise<Facts<"ask-raft-values">> {
    const problem = await describeMissingValues(ctx);
    if (problem === undefined) return { rendered: "raft" };
    throw new Refused(`somebody has reverted the Helm values for Raft: ${problem}. Apply them again`, "F53");
  },
};

async function untilApplied(ctx: StepContext): Promise<void> {
  if ((await describeMissingValues(ctx)) === undefined) return;
  const why = "OpenBao is available on file storage, and stays available until its data is migrated.";
  await showValues(ctx, why, "set", await raftValuesToApply(ctx.kube, ctx.input.namespace));
  const what = "your deployment tool to apply the Helm values for Raft";
  let labelledUid = (await readServerState(ctx)).pod0?.metadata?.uid;
  let isRefreshDue = startTimeLimit(REFRESH_SECONDS);
  await until(what, ctx.input.podTimeoutSeconds, async () => {
    // If the pod was replaced while the step waits for the user, the new pod lacks the label that marks it as
    // active.
    const current = await readServerState(ctx);
    if (current.status0 !== undefined && current.pod0?.metadata?.uid !== labelledUid) {
      await labelActive(ctx, current, true);
      labelledUid = current.pod0?.metadata?.uid;
    }
    if (!current.valuesSelectRaft && isRefreshDue()) {
      await rememberObjects(ctx);
      isRefreshDue = startTimeLimit(REFRESH_SECONDS);
    }
    const problem = await describeMissingValues(ctx);
    return problem === undefined ? { value: true } : { seen: problem };
  }).catch(
    keepWaiting(
      "The server keeps running, so there is no hurry. Apply the values that are shown above. From then on, a server that restarts stays down until this stage continues.",
    ),
  );
}

/**
 * Describes how the live objects differ from the Helm values for Raft that the preview showed. Returns
 * undefined if the values are applied.
 */
async function describeMissingValues(ctx: StepContext): Promise<string | undefined> {
  const { statefulSet, valuesSelectRaft } = await readServerState(ctx);
  if (!valuesSelectRaft) return "the server's ConfigMap still selects file storage";
  const wanted = haRaftConfig(await raftValuesToApply(ctx.kube, ctx.input.namespace)) ?? "";
  if (!isRenderedFrom(await renderedText(ctx), wanted))
    return "the config in the server's ConfigMap differs from server.ha.raft.config in the values that are shown above";
  const replicas = statefulSet.spec?.replicas ?? 0;
  if (replicas > 1)
    return `the StatefulSet has ${replicas} replicas: set server.ha.replicas to 1 until stage replicas`;
  return hasNodeId(statefulSet.spec?.template)
    ? undefined
    : "the pods get no node id: set server.ha.raft.setNodeId to true";
}
