// Applies the scheduling rules that depend on a pod's own labels: topology spread constraints and pod anti-affinity. A test
// pod cannot ask the scheduler about them, because with the server's labels it would get the requests of clients.
// test/e2e/contract/podNeighbours.test.ts compares this file's answers with those of the real scheduler.
import type { V1Pod, V1PodAffinityTerm, V1TopologySpreadConstraint } from "@kubernetes/client-node";
import { clean } from "../text/text.ts";
import { OUR_LABELS } from "./fieldOwners.ts";
import { matches, nameOf } from "./fields.ts";
import { isChosenBy, repellingTaint } from "./nodeFit.ts";
import { statefulSetView, type NodeView } from "./readWorkload.ts";
import { selectorMatchesLabels } from "./selector.ts";

export interface Surroundings {
  readonly nodes: readonly NodeView[];
  /** The other pods of the namespace. */
  readonly pods: readonly V1Pod[];
}

/** Returns why a node does not take a pod, as words that follow the node's name. */
export type NodeRule = (node: NodeView) => string | undefined;

interface Neighbour {
  readonly pod: V1Pod;
  readonly node: NodeView;
}

export const SPREAD_RULE = "a topology spread constraint";
export const APART_RULE = "a pod anti-affinity";

export function neighbourRule(pod: V1Pod, { nodes, pods }: Surroundings): NodeRule {
  const byName = new Map(nodes.map((node) => [node.name, node]));
  const neighbours = pods.filter(isLasting).flatMap((other) => {
    const node = byName.get(other.spec?.nodeName ?? "");
    return node === undefined ? [] : { pod: other, node };
  });
  const constraints = (pod.spec?.topologySpreadConstraints ?? []).filter(isRequired);
  const counted = nodes.filter((node) => constraints.every((one) => hasLabel(node, one.topologyKey)));
  const rules = [
    ...constraints.map((one) => spreadRule(pod, one, counted, neighbours)),
    apartRule(pod, neighbours),
  ];
  return (node) => rules.map((rule) => rule(node)).find((why) => why !== undefined);
}

export function isRequired({ whenUnsatisfiable }: V1TopologySpreadConstraint): boolean {
  return whenUnsatisfiable === "DoNotSchedule";
}

/** Returns true if the scheduler would evict a pod of this priority to make room for `pod`. */
export function preempts({ spec }: V1Pod, priority = 0): boolean {
  return spec?.preemptionPolicy !== "Never" && priority < (spec?.priority ?? 0);
}

/** This program's own pods are gone before a server is scheduled. */
function isLasting({ metadata, status }: V1Pod): boolean {
  const hasEnded = metadata?.deletionTimestamp !== undefined || /Succeeded|Failed/.test(status?.phase ?? "");
  return !hasEnded && !matches(OUR_LABELS, metadata?.labels ?? {});
}

/** @param labelled the nodes that have the topology keys of all required constraints */
function spreadRule(
  pod: V1Pod,
  constraint: V1TopologySpreadConstraint,
  labelled: readonly NodeView[],
  neighbours: readonly Neighbour[],
): NodeRule {
  const { topologyKey: key, maxSkew, minDomains = 1, nodeAffinityPolicy, nodeTaintsPolicy } = constraint;
  const rules = statefulSetView({ spec: { template: pod } });
  const eligible = new Set(
    labelled
      .filter((node) => nodeAffinityPolicy === "Ignore" || isChosenBy(rules, node))
      .filter((node) => nodeTaintsPolicy !== "Honor" || repellingTaint(rules, node) === undefined),
  );
  // For an empty selector, the scheduler counts no pods.
  const isEmpty = selectorSize(constraint, pod) === 0;
  const members = neighbours.filter(
    (one) => !isEmpty && eligible.has(one.node) && selects(constraint, pod, one.pod),
  );
  const domains = new Map([...eligible].map((node) => [node.labels[key], [] as Neighbour[]]));
  for (const one of members) domains.get(one.node.labels[key])?.push(one);
  const sizes = [...domains.values()].map(({ length }) => length);
  const fewest = domains.size < minDomains ? 0 : sizes.reduce((a, b) => Math.min(a, b), Infinity);
  const self = selects(constraint, pod, pod) ? 1 : 0;
  return (node) => {
    if (!hasLabel(node, key)) return `lacks the label ${clean(key)}, which ${SPREAD_RULE} requires`;
    const there = (domains.get(node.labels[key]) ?? []).filter((one) => stays(one, pod, node));
    if (there.length + self - fewest <= maxSkew) return undefined;
    return `would break ${SPREAD_RULE} on ${clean(key)}, which also counts ${namesOf(there)}`;
  };
}

/** An anti-affinity keeps two pods apart, whichever of them has it. */
function apartRule(pod: V1Pod, neighbours: readonly Neighbour[]): NodeRule {
  const keysAgainst = (owner: V1Pod, other: V1Pod): string[] =>
    (owner.spec?.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [])
      .filter((term) => isAboutOwnNamespace(term, owner) && selects(term, owner, other))
      .map(({ topologyKey }) => topologyKey);
  const conflicts = neighbours.flatMap((one) =>
    [...keysAgainst(pod, one.pod), ...keysAgainst(one.pod, pod)].map((key) => ({ ...one, key })),
  );
  return (node) => {
    const found = conflicts.find(
      (one) =>
        hasLabel(node, one.key) && node.labels[one.key] === one.node.labels[one.key] && stays(one, pod, node),
    );
    return found && `would break ${APART_RULE} with ${namesOf([found])}`;
  };
}

/** The scheduler preempts only on the node that it gives the pod. */
function stays(neighbour: Neighbour, pod: V1Pod, node: NodeView): boolean {
  return neighbour.node.name !== node.name || !preempts(pod, neighbour.pod.spec?.priority);
}

type Selecting = Pick<V1PodAffinityTerm, "labelSelector" | "matchLabelKeys" | "mismatchLabelKeys">;

function selects(rule: Selecting, owner: V1Pod, other: V1Pod): boolean {
  const [own, labels] = [owner.metadata?.labels ?? {}, other.metadata?.labels ?? {}];
  const agree = (keys: readonly string[] = []): boolean[] =>
    keys.filter((key) => Object.hasOwn(own, key)).map((key) => own[key] === labels[key]);
  return (
    selectorMatchesLabels(rule.labelSelector, labels) &&
    !agree(rule.matchLabelKeys).includes(false) &&
    !agree(rule.mismatchLabelKeys).includes(true)
  );
}

function selectorSize({ labelSelector, matchLabelKeys = [] }: Selecting, owner: V1Pod): number {
  const { matchLabels = {}, matchExpressions = [] } = labelSelector ?? {};
  const keys = matchLabelKeys.filter((key) => Object.hasOwn(owner.metadata?.labels ?? {}, key));
  return Object.keys(matchLabels).length + matchExpressions.length + keys.length;
}

/** A namespaceSelector with labels is not evaluated here. The scheduler evaluates it for the test pod. */
function isAboutOwnNamespace(
  { namespaces = [], namespaceSelector }: V1PodAffinityTerm,
  owner: V1Pod,
): boolean {
  if (namespaces.includes(owner.metadata?.namespace ?? "")) return true;
  if (namespaceSelector === undefined) return namespaces.length === 0;
  return selectorSize({ labelSelector: namespaceSelector }, owner) === 0;
}

function hasLabel({ labels }: NodeView, key: string): boolean {
  return Object.hasOwn(labels, key);
}

function namesOf(neighbours: readonly Neighbour[]): string {
  const names = neighbours.slice(0, 3).map(({ pod }) => clean(nameOf(pod)));
  const more = neighbours.length > 3 ? ` and ${neighbours.length - 3} more` : "";
  return `${neighbours.length === 1 ? "pod" : "the pods"} ${names.join(", ")}${more}`;
}
