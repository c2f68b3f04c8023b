import type { NodeTerm, NodeView, StatefulSetView, TaintView, TolerationView } from "./readWorkload.ts";
import { matches } from "./fields.ts";

/**
 * Returns the nodes on which a pod of the StatefulSet could be scheduled: they are ready and not cordoned,
 * the pod's selectors match them, and the pod tolerates their taints. Free CPU and memory are not checked.
 */
export function fittingNodes(set: StatefulSetView, nodes: readonly NodeView[]): readonly NodeView[] {
  return nodes.filter((node) => whyUnfit(set, node) === undefined && !node.unschedulable);
}

export const CORDONED = "is cordoned";
const CORDON: TaintView = { key: "node.kubernetes.io/unschedulable", value: "", effect: "NoSchedule" };

/** Returns why a node does not take a pod of the StatefulSet, as words that follow the node's name. */
export function whyUnfit(set: StatefulSetView, node: NodeView): string | undefined {
  if (!node.ready) return "is not ready";
  if (node.unschedulable && repels(CORDON, set)) return CORDONED;
  const taint = repellingTaint(set, node);
  if (taint !== undefined)
    return `has the taint ${taint.key}:${taint.effect}, which the pod does not tolerate`;
  return isChosenBy(set, node) ? undefined : "does not match the pod's nodeSelector or node affinity";
}

export function isChosenBy(set: StatefulSetView, node: NodeView): boolean {
  return (
    matches(set.nodeSelector, node.labels) &&
    (set.nodeName ?? node.name) === node.name &&
    isSelected(set.nodeTerms, node)
  );
}

export function repellingTaint(set: StatefulSetView, node: NodeView): TaintView | undefined {
  return node.taints.find((taint) => repels(taint, set));
}

/**
 * Returns true if the node satisfies the terms of a node affinity. An affinity without terms matches every
 * node.
 */
export function isSelected(terms: readonly (readonly NodeTerm[])[], node: NodeView): boolean {
  return terms.length === 0 || terms.some((term) => term.every((one) => matchesTerm(one, node)));
}

/**
 * Counts the topology domains (such as zones) that `nodes` have for a topology key, and lists the nodes that
 * lack that label.
 */
export function countTopologyDomains(key: string, nodes: readonly NodeView[]) {
  const labelOf = (node: NodeView) => {
    if (key === "kubernetes.io/hostname") return node.hostname;
    return Object.hasOwn(node.labels, key) ? node.labels[key] : undefined;
  };
  return {
    key,
    places: new Set(nodes.map(labelOf).filter((value) => value !== undefined)).size,
    unlabelled: nodes.filter((node) => labelOf(node) === undefined).map((node) => node.name),
  };
}

function repels(taint: TaintView, { tolerations }: StatefulSetView): boolean {
  return taint.effect !== "PreferNoSchedule" && !tolerations.some((one) => tolerates(one, taint));
}

function tolerates(toleration: TolerationView, taint: TaintView): boolean {
  if (toleration.effect !== undefined && toleration.effect !== "" && toleration.effect !== taint.effect) {
    return false;
  }
  if (toleration.operator === "Exists") {
    return toleration.key === undefined || toleration.key === "" || toleration.key === taint.key;
  }
  return toleration.key === taint.key && (toleration.value ?? "") === taint.value;
}

function matchesTerm(term: NodeTerm, node: NodeView): boolean {
  const label = Object.hasOwn(node.labels, term.key) ? node.labels[term.key] : undefined;
  const value = term.key === "metadata.name" ? node.name : label;
  switch (term.operator) {
    case "In":
      return value !== undefined && term.values.includes(value);
    case "NotIn":
      return value === undefined || !term.values.includes(value);
    case "Exists":
      return value !== undefined;
    case "DoesNotExist":
      return value === undefined;
    case "Gt":
      return value !== undefined && Number(value) > Number(term.values[0]);
    case "Lt":
      return value !== undefined && Number(value) < Number(term.values[0]);
    default:
      return false;
  }
}
