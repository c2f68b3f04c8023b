// Narrows down the nodes on which a server's next pod could run. The scheduler has no dry run, so a preview can only
// compare cordons, taints and labels. The scheduler itself then answers for the remaining nodes (startTest.ts).
import type { V1Pod } from "@kubernetes/client-node";
import { at } from "../../cluster/fields";
import type { KubeReader } from "../../cluster/kubeClient";
import { CORDONED, isSelected, whyUnfit } from "../../cluster/nodeFit";
import { nodeTermsOf, nodeView, statefulSetView, type NodeView } from "../../cluster/readWorkload";
import { clean } from "../../text/text";
import { kubectl } from "../../config/commands";
import { ifForbidden } from "../../release/ifForbidden";
import { problem, PROVEN, unproven, type Findings } from "./findings";

export interface Placement extends Findings {
  /** The node of the running pod, unless it is known not to take the next pod. */
  readonly sameNode?: string | undefined;
  /** The other nodes that may take the pod, and can reach its volumes. */
  readonly otherNodes: readonly string[];
}

/**
 * @param node the node of the running pod
 * @param volumeNames the PersistentVolumes of the pod's claims
 */
export async function readPlacement(
  kube: KubeReader,
  pod: V1Pod,
  node: string | undefined,
  volumeNames: readonly string[],
): Promise<Placement> {
  const [nodes, volumes] = await Promise.all([
    kube.list("/api/v1/nodes").then((items) => items.map(nodeView), ifForbidden([])),
    Promise.all(
      volumeNames.map((name) =>
        kube.find(`/api/v1/persistentvolumes/${encodeURIComponent(name)}`).catch(ifForbidden(undefined)),
      ),
    ),
  ]);
  const rules = statefulSetView({ spec: { template: pod } });
  const whyNot = (one: NodeView): string | undefined =>
    whyUnfit(rules, one) ??
    (volumes.every((volume) => isReachable(volume, one, node))
      ? undefined
      : "lacks a label that the node affinity of the pod's PersistentVolume requires");
  const otherNodes = nodes.flatMap((one) => (one.name !== node && whyNot(one) === undefined ? one.name : []));
  const present = nodes.find(({ name }) => name === node);
  const reason = present && whyNot(present);
  if (node === undefined && otherNodes.length === 0)
    return { ...unproven(`that a node takes ${pod.metadata?.name}, which is not running`), otherNodes };
  if (node === undefined || reason === undefined) return { ...PROVEN, sameNode: node, otherNodes };
  if (otherNodes.length > 0) return { ...PROVEN, otherNodes };
  const why = `node ${node} ${clean(reason)}, and no other node can run ${pod.metadata?.name} with its volumes`;
  const remedy =
    reason === CORDONED
      ? ["When the node's maintenance is over, uncordon it:", kubectl(["uncordon", node], "cluster")]
      : [
          "Undo that change of the node, or adapt the server's scheduling rules in the Helm values. This shows the node:",
          kubectl(["describe", "node", node], "cluster"),
        ];
  return { ...problem(why, ...remedy), otherNodes };
}

/** A volume that cannot be read counts as tied to the present node. So does a hostPath, which is empty elsewhere. */
function isReachable(volume: unknown, node: NodeView, presentNode: string = node.name): boolean {
  const isTied = volume === undefined || at(volume, "spec", "hostPath") !== undefined;
  const terms = nodeTermsOf(at(volume, "spec", "nodeAffinity", "required"));
  return (!isTied || node.name === presentNode) && isSelected(terms, node);
}
