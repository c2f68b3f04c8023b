// A single Raft node keeps running while its Helm values change, unless its pod has to change.
import { configChecksumOf, restartsWithConfig } from "../cluster/restartMarkers.ts";
import { readSetNodeId } from "../release/values/raftLayer.ts";
import type { Facts, StepContext } from "../run/step.ts";
import type { NextPodFields } from "../run/stepInput.ts";
import { joinPod } from "./joining.ts";
import { restartAlone } from "./restartInTurn.ts";
import { findPod, readStatefulSet } from "./serverPods.ts";
import { waitForPod, waitUntilActive } from "./serverWaits.ts";
import { resultOf } from "../run/state/readState.ts";

/** Returns true if the chart would give the node its pod's name as an id, although Raft knows it under another one. */
export async function losesNodeId({ kube, input, journal }: StepContext): Promise<boolean> {
  const nodeId = (await resultOf({ journal }, "prepare-node"))?.observed.nodeId;
  return nodeId !== `${input.release}-0` && readSetNodeId(kube, input, input.method);
}

/**
 * Makes sure that the node is active after its Helm values have changed. It restarts only if Kubernetes is about to
 * replace its pod anyway, or if that pod has the uid `unfitUid`.
 */
export async function settleNode(
  ctx: StepContext<NextPodFields>,
  unfitUid?: string,
): Promise<Facts<"restart-nodes">> {
  const name = `${ctx.input.release}-0`;
  const [set, pod] = await Promise.all([readStatefulSet(ctx), findPod(ctx, name)]);
  const uid = pod?.metadata?.uid;
  const isReplaced =
    restartsWithConfig(set) && configChecksumOf(pod) !== configChecksumOf(set.spec?.template);
  if (uid !== undefined && (isReplaced || uid === unfitUid)) return restartAlone(ctx, name, uid);
  await waitForPod(ctx, name);
  await joinPod(ctx, name, 0);
  await waitUntilActive(ctx, name);
  return {};
}
