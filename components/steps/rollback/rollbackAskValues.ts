// Step rollback-ask-values asks the user to apply the old Helm values, and waits for them.
// Before: the delivery is external, and has the Helm values for Raft. The server may be
// running.
// After: that tool has applied the Helm values from before the migration. A running server is not stopped.
// The fence file makes every start on the old store fail until the Raft files are set aside. Argo CD's
// automatic sync is paused.
import { deliveryOf } from "../../release/deliveryOf.ts";
import { isPaused } from "../../release/pause/pauseRecord.ts";
import { raftValuesToApply, showValues } from "../../release/values/valuesToApply.ts";
import type { Step, StepContext, Facts, Observation } from "../../run/step.ts";
import { until, keepWaiting } from "../../run/until.ts";
import { setGuard } from "../../server/volumeGuard.ts";
import { currentLeader } from "../../server/leader.ts";
import { wasFileConfigRestored } from "../../release/pause/fileConfig.ts";
import { hasNodeId, readServerState } from "../../server/serverState.ts";
import { addedServiceValues, serviceLayer } from "../../release/values/serviceValues.ts";
import { merged } from "../../release/values/mergeValues.ts";
import { readLiveServer } from "../../release/oldServer/liveServer.ts";
import { askForPins } from "../../release/oldServer/askForPins.ts";
import { releaseStatefulSetFields } from "../../release/pause/pauseSecret.ts";
import { resultOf, readState } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "rollback-ask-values": { file: "rollbackAskValues"; facts: OnNode & Values };
  }
}

export const rollbackAskValues: Step<"rollback-ask-values"> = {
  id: "rollback-ask-values",
  reads: [],
  needsPause: true,

  async observe(ctx): Promise<Observation<"rollback-ask-values">> {
    const { release, valuesSelectRaft, pod0 } = await readServerState(ctx);
    if (!isPaused(release)) return { state: "done", observed: { note: "nothing is paused" } };
    const { step } = await readState(ctx);
    if (!valuesSelectRaft && !step("ask-raft-values").hasRun)
      return { state: "done", observed: { note: "the values for Raft were never asked for" } };
    const done = await resultOf(ctx, "rollback-ask-values");
    const { fault } = await readLiveServer(ctx.kube, ctx.input);
    if (fault === undefined && done !== undefined) return { state: "done", observed: done.observed };
    return { state: "todo", observed: { flipped: valuesSelectRaft, node: pod0?.spec?.nodeName } };
  },

  async act(ctx) {
    const { isMigrated, pod0, statefulSet } = await readServerState(ctx);
    const delivery = deliveryOf(ctx.input);
    const node = pod0?.spec?.nodeName;
    if (isMigrated) await setGuard(ctx, "file", node);
    // Self-heal would start a stopped server with the values for Raft, so the user then syncs by hand.
    if (statefulSet.spec?.replicas !== 0) await delivery.resumeAutoSync?.(ctx);
    await untilValuesReverted(ctx);
    const { release, isOnOldStore } = await readServerState(ctx);
    await delivery.restoreValues(ctx, release);
    // A server that still runs on the old storage was never stopped, and no later step touches its volume. So
    // remove the guard here, which is the placeholder for vault.db that blocks a start on Raft.
    if (isOnOldStore) await setGuard(ctx, "none", node);
    else await delivery.pauseAutoSync?.(ctx);
  },

  async verify(ctx): Promise<Facts<"rollback-ask-values">> {
    const { fault } = await readLiveServer(ctx.kube, ctx.input);
    if (fault !== undefined) throw new Error(`somebody has changed the Helm values again: ${fault}`);
    return { rendered: "file" };
  },
};

/** If this program has set the ConfigMap back to the old storage, only the pod template shows what the tool has applied. */
async function toolHasRaftValues(ctx: StepContext): Promise<boolean> {
  const { valuesSelectRaft, release, statefulSet } = await readServerState(ctx);
  return valuesSelectRaft || (wasFileConfigRestored(release) && hasNodeId(statefulSet.spec?.template));
}

async function untilValuesReverted(ctx: StepContext): Promise<void> {
  if (await toolHasRaftValues(ctx)) await askToRemoveRaftValues(ctx);
  await askForOldStorage(ctx);
}

async function askToRemoveRaftValues(ctx: StepContext): Promise<void> {
  const added = serviceLayer(addedServiceValues(await readState(ctx)));
  const values = merged(await raftValuesToApply(ctx.kube, ctx.input.namespace), added);
  const { isAvailable, replicas, state } = await readAvailability(ctx);
  const quorum =
    isAvailable && replicas > 1
      ? " Once you remove the values below, only one node is left, and it has no quorum: from then on OpenBao is NOT available until this run has ended."
      : "";
  await showValues(ctx, `${state}${quorum}`, "undo", values, undefined, await askForPins(ctx));
  const what = "your deployment tool to apply the Helm values from before the migration";
  await until(what, ctx.input.podTimeoutSeconds, async () =>
    (await toolHasRaftValues(ctx)) ? { seen: "the server's objects still select Raft" } : { value: true },
  ).catch(keepWaiting(`${state} Apply the change only while the rollback is running.`));
}

/** The old values may not be enough, because the user's tool may have installed a chart with other defaults. */
async function askForOldStorage(ctx: StepContext): Promise<void> {
  const readFault = async (): Promise<string | undefined> =>
    (await readLiveServer(ctx.kube, ctx.input)).fault;
  const fault = await readFault();
  if (fault === undefined) return;
  const { state } = await readAvailability(ctx);
  await releaseStatefulSetFields(ctx);
  ctx.log(`${state} The server would not start on its old store, because ${fault}.`, [
    ...(await askForPins(ctx)),
    "Then apply the chart again.",
  ]);
  await until("your deployment tool to apply those Helm values", ctx.input.podTimeoutSeconds, async () => {
    const seen = await readFault();
    return seen === undefined ? { value: true } : { seen };
  }).catch(keepWaiting(`${state} Do not restart a server. Apply the values that are shown above.`));
}

async function readAvailability(
  ctx: StepContext,
): Promise<{ isAvailable: boolean; replicas: number; state: string }> {
  const { statefulSet, status0 } = await readServerState(ctx);
  const replicas = statefulSet.spec?.replicas ?? 0;
  const isAvailable = replicas > 1 ? (await currentLeader(ctx)) !== undefined : status0?.sealed === false;
  const state = isAvailable
    ? "Nothing was stopped yet."
    : "OpenBao is NOT available until your old values are applied and the rollback has finished.";
  return { isAvailable, replicas, state };
}
