// Shows the Helm values for Raft to a user whose own tool applies the chart, and waits until the live objects have them.
import { isRenderedFrom } from "../../openbao/config/configValue.ts";
import { haRaftConfig } from "../../openbao/config/targetValues.ts";
import { startTimeLimit } from "../../openbao/quota/rateLimited.ts";
import { rememberObjects } from "../../release/edits/objectsBefore.ts";
import { raftValuesToApply, showValues } from "../../release/values/valuesToApply.ts";
import type { StepContext } from "../../run/step.ts";
import { until, keepWaiting } from "../../run/until.ts";
import { labelActive } from "../../server/activeLabel.ts";
import { renderedText } from "../../server/renderedConfig.ts";
import { losesNodeId } from "../../server/soleNode.ts";
import { hasNodeId, readServerState } from "../../server/serverState.ts";
import { refuseOverriddenValues } from "../editGuard.ts";
import { addedObjects } from "../../chart/objects.ts";
import { VALUES } from "../../chart/values.ts";
import { liveObject } from "../../release/edits/liveObject.ts";

/** How often the waiting step looks for new edits, which the user's apply would undo, too, and for a post-renderer. */
const REFRESH_SECONDS = 3;

/**
 * Does nothing if the values are applied.
 * @throws Refused if the user has applied them, and a post-renderer has overridden them (F102)
 */
export async function askForRaftValues(ctx: StepContext<"valuesFile">): Promise<void> {
  if ((await describeMissingValues(ctx)) === undefined) return;
  const { keepsStore } = ctx.input.method;
  const why = keepsStore
    ? "OpenBao is available."
    : "OpenBao is available on the old storage, and stays available until its data is migrated.";
  await showValues(
    ctx,
    why,
    "set",
    await raftValuesToApply(ctx.kube, ctx.input.namespace),
    ctx.input.valuesFile,
  );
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
    if (isRefreshDue()) {
      if (!current.valuesSelectRaft) await rememberObjects(ctx);
      if (current.status0?.sealed === false) await refuseOverriddenValues(ctx);
      isRefreshDue = startTimeLimit(REFRESH_SECONDS);
    }
    const problem = await describeMissingValues(ctx);
    return problem === undefined ? { value: true } : { seen: problem };
  }).catch(
    keepWaiting(
      `The server keeps running, so there is no hurry. Apply the values that are shown above.${keepsStore ? "" : " From then on, a server that restarts stays down until this stage continues."}`,
    ),
  );
}

/**
 * Describes how the live objects differ from the Helm values for Raft that the preview showed. Returns
 * undefined if the values are applied.
 */
export async function describeMissingValues(ctx: StepContext): Promise<string | undefined> {
  const { statefulSet, valuesSelectRaft } = await readServerState(ctx);
  if (!valuesSelectRaft) return "the server's ConfigMap does not select Raft";
  const wanted = haRaftConfig(await raftValuesToApply(ctx.kube, ctx.input.namespace)) ?? "";
  if (!isRenderedFrom(await renderedText(ctx), wanted))
    return `the config in the server's ConfigMap differs from ${VALUES.raftConfig} in the values that are shown above`;
  const replicas = statefulSet.spec?.replicas ?? 0;
  if (replicas > 1)
    return `the StatefulSet has ${replicas} replicas: set ${VALUES.replicas} to 1 until stage replicas`;
  if (ctx.input.method.keepsStore) return describeNodeProblem(ctx);
  return hasNodeId(statefulSet.spec?.template)
    ? undefined
    : `the pods get no node id: set ${VALUES.setNodeId} to true`;
}

/** A node's config may have been complete already, so only the chart's other objects show its mode. */
async function describeNodeProblem(ctx: StepContext): Promise<string | undefined> {
  const { namespace, release } = ctx.input;
  if (await losesNodeId(ctx))
    return `the node would get another id at its next start: set ${VALUES.setNodeId} to false, and do not restart it until then`;
  const objects = await Promise.all(addedObjects(release).map((one) => liveObject(ctx.kube, namespace, one)));
  return objects.every((one) => typeof one === "string")
    ? `the chart is still in standalone mode: set ${VALUES.haEnabled} to true`
    : undefined;
}
