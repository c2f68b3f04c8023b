// Finds nodes for the followers that do not exist yet, one after the other, as the scheduler will.
import type { V1Pod, V1StatefulSet } from "@kubernetes/client-node";
import { nameOf } from "../../cluster/fields.ts";
import { whyUnfit } from "../../cluster/nodeFit.ts";
import { neighbourRule, type Surroundings } from "../../cluster/podNeighbours.ts";
import { statefulSetView } from "../../cluster/readWorkload.ts";
import { podOfSet, withPriorityOf } from "../nextPod.ts";

/** The first follower that no node would take. */
export interface UnplacedFollower {
  readonly ordinal: number;
  /** For each node that could run a server by itself, its name and why it does not take this one. */
  readonly reasons: readonly string[];
}

/** Returns the followers that have no node yet, and the surroundings in which the first of them is scheduled. */
export function missingFollowers(
  set: V1StatefulSet,
  replicas: number,
  { nodes, pods }: Surroundings,
): { readonly missing: readonly { ordinal: number; pod: V1Pod }[]; readonly around: Surroundings } {
  const existing = new Map(pods.map((pod) => [nameOf(pod), pod]));
  const first = existing.get(nameOf(podOfSet(set, 0)));
  const servers = Array.from({ length: replicas }, (_, ordinal) => {
    const pod = withPriorityOf(first, podOfSet(set, ordinal));
    return { ordinal, pod, node: existing.get(nameOf(pod))?.spec?.nodeName };
  });
  // The running servers will get the same template as the followers.
  for (const { pod, node } of servers) existing.set(nameOf(pod), onNode(pod, node));
  const missing = servers.filter(({ ordinal, node }) => ordinal > 0 && node === undefined);
  return { missing, around: { nodes, pods: [...existing.values()] } };
}

/** Returns the nodes whose labels, taints and pods allow a new pod. Free CPU and memory are not checked. */
export function nodesFor(pod: V1Pod, around: Surroundings): { nodes: string[]; reasons: string[] } {
  const [rules, whyNot] = [statefulSetView({ spec: { template: pod } }), neighbourRule(pod, around)];
  const answers = around.nodes
    .filter((node) => whyUnfit(rules, node) === undefined)
    .map((node) => ({ name: node.name, why: whyNot(node) }));
  return {
    nodes: answers.flatMap(({ name, why }) => (why === undefined ? name : [])),
    reasons: answers.flatMap(({ name, why }) => (why === undefined ? [] : `${name} ${why}`)),
  };
}

export function withPod(around: Surroundings, pod: V1Pod, node: string | undefined): Surroundings {
  return { ...around, pods: [...around.pods, onNode(pod, node)] };
}

export function findUnplacedFollower(
  set: V1StatefulSet,
  replicas: number,
  surroundings: Surroundings,
): UnplacedFollower | undefined {
  const start = missingFollowers(set, replicas, surroundings);
  let { around } = start;
  for (const { ordinal, pod } of start.missing) {
    const { nodes, reasons } = nodesFor(pod, around);
    if (nodes.length === 0) return { ordinal, reasons };
    around = withPod(around, pod, nodes[0]);
  }
  return undefined;
}

function onNode(pod: V1Pod, nodeName: string | undefined): V1Pod {
  return { ...pod, spec: { containers: [], ...pod.spec, nodeName } };
}
