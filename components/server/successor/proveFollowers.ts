// Asks the scheduler and the kubelets about the followers before the outage, so that the user does not learn only
// afterwards that the cluster has no room for them.
import type { V1Pod } from "@kubernetes/client-node";
import { withoutCopyContainer } from "../../cluster/copyContainer.ts";
import { dryRun } from "../../cluster/dryRun.ts";
import { nameOf } from "../../cluster/fields.ts";
import { findNodeAutoscaler } from "../../cluster/nodeAutoscaler.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { statefulSetView } from "../../cluster/readWorkload.ts";
import { docsPath, setConfig } from "../../config/commands.ts";
import { probeResources } from "../../jobs/start/podResources.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { FOLLOWER_NODES_CHECK } from "../../run/stepInput.ts";
import { readStatefulSet } from "../serverPods.ts";
import { summarize } from "./findings.ts";
import { missingFollowers, nodesFor, withPod } from "./followerPlaces.ts";
import { readSurroundings } from "./placement.ts";
import { tryPod } from "./startTest.ts";
import { buildTestPod, placeOfNewPod } from "./testPod.ts";

/** @throws Refused if a follower's pod would not start (I42) */
export async function proveFollowers(
  ctx: StepContext<"nextStartWaived" | "followerNodesWaived">,
): Promise<void> {
  const { kube, input } = ctx;
  if (input.replicas === 1 || input.nextStartWaived === true || input.followerNodesWaived === true) return;
  const set = withoutCopyContainer(await readStatefulSet(ctx));
  const [surroundings, resources] = await Promise.all([
    readSurroundings(kube, input.namespace),
    probeResources(kube, input, set),
  ]);
  const owner = surroundings.pods.find((pod) => nameOf(pod) === `${input.release}-0`);
  const start = missingFollowers(set, input.replicas, surroundings);
  let { around } = start;
  for (const { pod: planned } of start.missing) {
    const { stored } = await dryRun(kube, input.namespace, { object: planned as KubeObject });
    const pod = { ...planned, spec: (stored as V1Pod | undefined)?.spec ?? planned.spec };
    const { nodes } = nodesFor(pod, around);
    // The gate reports a follower that the nodes' labels, taints and pods rule out.
    if (nodes.length === 0) return;
    const place = placeOfNewPod(pod, nodes);
    const result = await tryPod(
      ctx,
      buildTestPod({ pod, running: owner }, place, resources),
      nameOf(pod),
      place,
    );
    for (const clause of result.unproven) ctx.log(`Warning: it is not proven ${clause}.`);
    // A test pod is bound to the present nodes, so it makes no pool grow.
    const hasNoNode = result.isUnschedulable && result.node === undefined;
    const autoscaler = hasNoNode && (await findNodeAutoscaler(kube, statefulSetView(set), around.nodes));
    if (autoscaler)
      return ctx.log(`Warning: no node has room for ${nameOf(pod)} now, so ${autoscaler} has to add one.`);
    if (result.problems.length > 0) {
      const { why, remedy } = summarize(result.problems);
      throw new Refused(`the server was not stopped, because a follower could not start: ${why}`, "I42", [
        ...remedy,
        `If your node pool grows on demand, waive the check ${FOLLOWER_NODES_CHECK} instead, as ${docsPath(`checks.md#${FOLLOWER_NODES_CHECK}`)} shows. Or migrate to one node, and add the others later:`,
        setConfig({ replicas: "1" }),
      ]);
    }
    if (result.node === undefined) return;
    around = withPod(around, pod, result.node);
  }
}
