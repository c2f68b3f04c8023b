// Recognises a cluster that adds a node when a pod finds none.
import type { KubeReader } from "./kubeClient";
import type { NodeView } from "./readWorkload";

/** The Cluster Autoscaler keeps this ConfigMap, also where GKE or AKS runs it outside the cluster. */
const STATUS = "/api/v1/namespaces/kube-system/configmaps/cluster-autoscaler-status";

export function isOfKarpenter({ labels }: NodeView): boolean {
  return Object.hasOwn(labels, "karpenter.sh/nodepool");
}

/**
 * Returns the name of what adds nodes on demand, or undefined if nothing is known to.
 * @param nodes the nodes that can run a server
 */
export async function findNodeAutoscaler(
  kube: KubeReader,
  nodes: readonly NodeView[],
): Promise<string | undefined> {
  if (nodes.some(isOfKarpenter)) return "Karpenter";
  return (await kube.find(STATUS).catch(() => undefined)) && "the Cluster Autoscaler";
}
