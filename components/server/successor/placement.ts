// Narrows down the nodes on which a server's next pod could run. The scheduler has no dry run, so a preview can only
// compare cordons, taints, labels and the pods nearby. The scheduler itself then answers for the remaining nodes (startTest.ts).
import type { V1Pod } from "@kubernetes/client-node";
import { at } from "../../cluster/fields.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { podsPath } from "../../cluster/paths.ts";
import {
  APART_RULE,
  isRequired,
  neighbourRule,
  SPREAD_RULE,
  type Surroundings,
} from "../../cluster/podNeighbours.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import { CORDONED, isSelected, whyUnfit } from "../../cluster/nodeFit.ts";
import { nodeTermsOf, nodeView, statefulSetView, type NodeView } from "../../cluster/readWorkload.ts";
import { clean } from "../../text/text.ts";
import { kubectl } from "../../config/commands.ts";
import { ifForbidden } from "../../release/ifForbidden.ts";
import { problem, PROVEN, unproven, type Findings } from "./findings.ts";
import { VALUES } from "../../chart/values.ts";

export interface Placement extends Findings {
  /** The node of the running pod, unless it is known not to take the next pod. */
  readonly sameNode?: string | undefined;
  /** The other nodes that may take the pod, and can reach its volumes. */
  readonly otherNodes: readonly string[];
}

export async function readSurroundings(kube: KubeReader, namespace: string): Promise<Surroundings> {
  const [nodes, pods] = await Promise.all([
    kube.list("/api/v1/nodes").then((items) => items.map(nodeView), ifForbidden([])),
    kube.list<V1Pod & KubeObject>(podsPath(namespace)),
  ]);
  return { nodes, pods };
}

/**
 * @param around without the pods that will be gone when this one is scheduled
 * @param node the node of the running pod
 * @param volumeNames the PersistentVolumes of the pod's claims
 */
export async function readPlacement(
  kube: KubeReader,
  pod: V1Pod,
  around: Surroundings,
  node: string | undefined,
  volumeNames: readonly string[],
): Promise<Placement> {
  const { nodes } = around;
  const volumes = await Promise.all(
    volumeNames.map((name) =>
      kube.find(`/api/v1/persistentvolumes/${encodeURIComponent(name)}`).catch(ifForbidden(undefined)),
    ),
  );
  const [rules, whyCrowded] = [statefulSetView({ spec: { template: pod } }), neighbourRule(pod, around)];
  const whyNot = (one: NodeView): string | undefined =>
    whyUnfit(rules, one) ??
    (volumes.every((volume) => isReachable(volume, one, node))
      ? whyCrowded(one)
      : "lacks a label that the node affinity of the pod's PersistentVolume requires");
  const otherNodes = nodes.flatMap((one) => (one.name !== node && whyNot(one) === undefined ? one.name : []));
  const present = nodes.find(({ name }) => name === node);
  const reason = present && whyNot(present);
  if (node === undefined && otherNodes.length === 0)
    return { ...unproven(`that a node takes ${pod.metadata?.name}, which is not running`), otherNodes };
  if (nodes.length === 0 && pod.spec?.topologySpreadConstraints?.some(isRequired) === true) {
    const clause = "that the pod's topology spread constraints allow it, because you may not list the nodes";
    return { ...unproven(clause), sameNode: node, otherNodes };
  }
  if (node === undefined || reason === undefined) return { ...PROVEN, sameNode: node, otherNodes };
  if (otherNodes.length > 0) return { ...PROVEN, otherNodes };
  const why = `node ${node} ${clean(reason, 500)}, and no other node can run ${pod.metadata?.name} with its volumes`;
  return { ...problem(why, ...remedyFor(node, reason)), otherNodes };
}

function remedyFor(node: string, reason: string): RemedyPart[] {
  if (reason === CORDONED)
    return ["When the node's maintenance is over, uncordon it:", kubectl(["uncordon", node], "cluster")];
  if ([SPREAD_RULE, APART_RULE].some((rule) => reason.startsWith(`would break ${rule}`)))
    return [
      `Correct the rule in ${VALUES.topologySpreadConstraints} or ${VALUES.affinity} so that it no longer selects the other pods, and apply the Helm values. Or move those pods to another node. This shows the pods with their nodes and labels:`,
      kubectl(["get", "pods", "--output", "wide", "--show-labels"]),
    ];
  return [
    "Undo that change of the node, or adapt the server's scheduling rules in the Helm values. This shows the node:",
    kubectl(["describe", "node", node], "cluster"),
  ];
}

/** A volume that cannot be read counts as tied to the present node. So does a hostPath, which is empty elsewhere. */
function isReachable(volume: unknown, node: NodeView, presentNode: string = node.name): boolean {
  const isTied = volume === undefined || at(volume, "spec", "hostPath") !== undefined;
  const terms = nodeTermsOf(at(volume, "spec", "nodeAffinity", "required"));
  return (!isTied || node.name === presentNode) && isSelected(terms, node);
}
