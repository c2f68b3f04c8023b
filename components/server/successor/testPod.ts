// Builds the pod of the start test. It has the images, users and scheduling rules of a server's next pod, but the command of
// every container is a file that does not exist. So the kubelet pulls each image and creates each container, and nothing runs.
import type { V1Affinity, V1Container, V1Pod, V1ResourceRequirements } from "@kubernetes/client-node";
import { OUR_LABELS } from "../../cluster/fieldOwners.ts";
import { bytesOf, nameOf } from "../../cluster/fields.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { preempts } from "../../cluster/podNeighbours.ts";
import { podNeeds } from "../../cluster/quota.ts";
import type { Resources } from "../../jobs/probePods.ts";
import { OUTSIDE_MESH } from "../../jobs/serviceMesh.ts";
import { PROBE_LIMITS } from "../../jobs/start/podResources.ts";
import type { Successor } from "./examine.ts";
import { isMounted } from "./references.ts";

export const NO_COMMAND = "/openbao-raft-migration-start-test-runs-nothing";

/** The volume types that only a kubelet can check, and that a second pod can mount without harm. Claims are not among them. */
const TESTED_VOLUMES = ["hostPath", "csi", "nfs", "image"];

export interface TestPlace {
  readonly nodes: readonly string[];
  /** The server pods that will be gone when the real pod is scheduled. */
  readonly replaced: readonly string[];
  /** The real pod's resource requests, minus the resources that the replaced pods free on these nodes. */
  readonly requests: Readonly<Record<string, number>>;
  /** True if the real pod may fit where the test pod does not, because it can preempt pods or a server is stopped. */
  readonly mayGetRoom: boolean;
}

/** Returns where to try the next pod: first on its present node, and then on any other. */
export function testPlaces({ pod, replaced, sameNode, otherNodes }: Successor): TestPlace[] {
  const names = replaced.map(nameOf);
  const isOn = (nodes: readonly string[]) => (one: V1Pod) => nodes.includes(one.spec?.nodeName ?? "");
  const same = sameNode === undefined ? [] : [sameNode];
  return [
    { ...placeOfNewPod(pod, same), requests: requestsBeyond(pod, replaced.filter(isOn(same))) },
    { ...placeOfNewPod(pod, otherNodes), ...(replaced.some(isOn(otherNodes)) && { mayGetRoom: true }) },
  ].flatMap((place) => (place.nodes.length > 0 ? { ...place, replaced: names } : []));
}

export function placeOfNewPod(pod: V1Pod, nodes: readonly string[]): TestPlace {
  return { nodes, replaced: [], requests: requestsBeyond(pod, []), mayGetRoom: preempts(pod) };
}

/** Returns what `pod` requests, minus what the replaced pods free. A pod that replaces none also needs one of the resource `pods`. */
export function requestsBeyond(pod: V1Pod, replaced: readonly V1Pod[]): TestPlace["requests"] {
  const freed = replaced.map((one) => podNeeds(one).amounts);
  const more = Object.entries(podNeeds(pod).amounts)
    .filter(([key]) => key.startsWith("requests.") || key === "pods")
    .map(([key, amount]) => {
      const left = freed.reduce((rest, amounts) => rest - (amounts[key] ?? 0), amount);
      return [key.replace("requests.", ""), left] as const;
    });
  return Object.fromEntries(more.filter(([, amount]) => amount > 1e-6));
}

/**
 * @param running the server pod together with which Kubernetes removes the test pod, if this run is killed
 * @param resources what a quota or a policy requires of each container
 */
export function buildTestPod(
  { pod, running }: Pick<Successor, "pod" | "running">,
  place: TestPlace,
  resources: Resources,
): V1Pod & KubeObject {
  const { initContainers = [], containers = [], ...spec } = pod.spec ?? { containers: [] };
  const volumes = (pod.spec?.volumes ?? []).filter(
    (one) => isMounted(pod.spec, one) && TESTED_VOLUMES.some((type) => type in one),
  );
  const all = [...containers, ...initContainers];
  const idle = ({ name, image, imagePullPolicy, securityContext }: V1Container, n: number): V1Container => ({
    name,
    image,
    imagePullPolicy,
    securityContext,
    command: [NO_COMMAND],
    resources: withRequests(
      resources as V1ResourceRequirements | undefined,
      shareOf(place.requests, n, all.length),
    ),
    volumeMounts: volumes.map((one) => ({
      name: one.name,
      mountPath: `/volumes/${one.name}`,
      readOnly: true,
    })),
  });
  const uid = running?.metadata?.uid;
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: {
      name: `openbao-raft-start-test-${nameOf(pod).split("-").at(-1)}`,
      // Without the server's labels, no Service selects the pod.
      labels: { ...OUTSIDE_MESH.labels, ...OUR_LABELS },
      annotations: OUTSIDE_MESH.annotations,
      ...(uid !== undefined && {
        ownerReferences: [{ apiVersion: "v1", kind: "Pod", name: nameOf(running), uid }],
      }),
    },
    spec: {
      ...spec,
      // The pod must not take the server's DNS name, nor preempt other pods with the server's priority.
      hostname: undefined,
      subdomain: undefined,
      resources: undefined,
      priorityClassName: undefined,
      priority: undefined,
      preemptionPolicy: undefined,
      restartPolicy: "Never",
      automountServiceAccountToken: false,
      terminationGracePeriodSeconds: 0,
      affinity: affinityAt(pod.spec?.affinity, place),
      // The constraints have already chosen the place's nodes (podNeighbours.ts).
      topologySpreadConstraints: undefined,
      containers: all.map(idle),
      volumes,
    },
  };
}

/**
 * Returns the part of the requests that container `n` of `count` gets. Every container names its CPU and memory, so that
 * no default of a LimitRange is added to the sum. Other resources may come only in whole units.
 */
function shareOf(requests: TestPlace["requests"], n: number, count: number): TestPlace["requests"] {
  const shares = Object.entries(requests).flatMap(([name, amount]) => {
    if (name === "cpu") return [[name, Math.floor((amount * 1000) / count + 1e-6) / 1000] as const];
    if (name === "memory") return [[name, Math.floor(amount / count)] as const];
    return n === 0 && name !== "pods" ? [[name, amount] as const] : [];
  });
  return Object.fromEntries(shares);
}

/** A container cannot even be created under a tiny limit, so the limits of CPU and memory are at least a probe's. */
function withRequests(
  base: V1ResourceRequirements = {},
  more: TestPlace["requests"],
): V1ResourceRequirements {
  const atLeast = (amounts: Record<string, string> = {}, least = amounts): Record<string, string> => {
    const raised = Object.entries(more).map(([name, amount]) => {
      const floor = least[name] ?? "0";
      return [name, amount > (bytesOf(floor) ?? 0) ? amount.toFixed(3) : floor] as const;
    });
    return { ...amounts, ...Object.fromEntries(raised) };
  };
  return {
    requests: atLeast(base.requests),
    limits: atLeast(base.limits, { ...PROBE_LIMITS, ...base.limits }),
  };
}

/** Restricts the pod to the given nodes, and lets its anti-affinity ignore the pods that will be gone. */
function affinityAt(affinity: V1Affinity = {}, { nodes, replaced }: TestPlace): V1Affinity {
  const terms = affinity.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? [
    {},
  ];
  // Kubernetes allows only one node name in a requirement.
  const nodeSelectorTerms = terms.flatMap((term) =>
    nodes.map((node) => ({
      ...term,
      matchFields: [...(term.matchFields ?? []), { key: "metadata.name", operator: "In", values: [node] }],
    })),
  );
  const stays = { key: "statefulset.kubernetes.io/pod-name", operator: "NotIn", values: [...replaced] };
  const apart = affinity.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.map(
    ({ labelSelector, ...term }) => ({
      ...term,
      labelSelector: labelSelector && {
        ...labelSelector,
        matchExpressions: [
          ...(labelSelector.matchExpressions ?? []),
          ...(replaced.length > 0 ? [stays] : []),
        ],
      },
    }),
  );
  return {
    ...affinity,
    nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } },
    podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: apart },
  };
}
