// Recognises a cluster that adds a node when a pod finds none.
import type { KubeReader } from "./kubeClient.ts";
import { fittingNodes } from "./nodeFit.ts";
import type { NodeView, StatefulSetView } from "./readWorkload.ts";

/** The Cluster Autoscaler keeps this ConfigMap, also where GKE or AKS runs it outside the cluster. */
const STATUS = "/api/v1/namespaces/kube-system/configmaps/cluster-autoscaler-status";

export function isOfKarpenter({ labels }: NodeView): boolean {
  return Object.hasOwn(labels, "karpenter.sh/nodepool");
}

/** Returns the name of what adds nodes for the StatefulSet on demand, or undefined if nothing is known to. */
export async function findNodeAutoscaler(
  kube: KubeReader,
  set: StatefulSetView | undefined,
  nodes: readonly NodeView[],
): Promise<string | undefined> {
  if (set && fittingNodes(set, nodes).some(isOfKarpenter)) return "Karpenter";
  return (await kube.find(STATUS).catch(() => undefined)) && "the Cluster Autoscaler";
}
