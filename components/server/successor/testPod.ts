// Builds the pod of the start test. It has the images, users and scheduling rules of a server's next pod, but the command of
// every container is a file that does not exist. So the kubelet pulls each image and creates each container, and nothing runs.
import type { V1Affinity, V1Container, V1Pod, V1ResourceRequirements } from "@kubernetes/client-node";
import { OUR_LABELS } from "../../cluster/fieldOwners";
import { bytesOf, nameOf } from "../../cluster/fields";
import type { KubeObject } from "../../cluster/kubeObject";
import { podNeeds } from "../../cluster/quota";
import type { Resources } from "../../jobs/probePods";
import { OUTSIDE_MESH } from "../../jobs/serviceMesh";
import type { Successor } from "./examine";
import { isMounted } from "./references";

export const NO_COMMAND = "/openbao-raft-migration-start-test-runs-nothing";

/** The volume types that only a kubelet can check, and that a second pod can mount without harm. Claims are not among them. */
const TESTED_VOLUMES = ["hostPath", "csi", "nfs", "image"];

export interface TestPlace {
  readonly nodes: readonly string[];
  /** The server pods that will be gone when the next pod is scheduled. */
  readonly replaced: readonly string[];
  /** What the next pod requests beyond that which its predecessor frees on those nodes. */
  readonly requests: Readonly<Record<string, number>>;
}

/** Returns where to try the next pod: first on its present node, and then on any other. */
export function testPlaces(
  { pod, running, sameNode, otherNodes }: Successor,
  replaced: readonly string[],
): TestPlace[] {
  const requestsBeyond = (predecessor: V1Pod | undefined): TestPlace["requests"] => {
    const [wanted, freed] = [podNeeds(pod).amounts, podNeeds(predecessor).amounts];
    const more = Object.entries(wanted)
      .filter(([key]) => key.startsWith("requests."))
      .map(([key, amount]) => [key.slice("requests.".length), amount - (freed[key] ?? 0)] as const);
    return Object.fromEntries(more.filter(([, amount]) => amount > 1e-6));
  };
  return [
    { nodes: sameNode === undefined ? [] : [sameNode], replaced, requests: requestsBeyond(running) },
    { nodes: otherNodes, replaced, requests: requestsBeyond(undefined) },
  ].filter(({ nodes }) => nodes.length > 0);
}

/** @param resources what a quota or a policy requires of each container */
export function buildTestPod(
  { pod, running }: Successor,
  place: TestPlace,
  resources: Resources,
): V1Pod & KubeObject {
  const { initContainers = [], containers = [], ...spec } = pod.spec ?? { containers: [] };
  const volumes = (pod.spec?.volumes ?? []).filter(
    (one) => isMounted(pod.spec, one) && TESTED_VOLUMES.some((type) => type in one),
  );
  const idle = ({ name, image, imagePullPolicy, securityContext }: V1Container, n: number): V1Container => ({
    name,
    image,
    imagePullPolicy,
    securityContext,
    command: [NO_COMMAND],
    resources: withRequests(resources as V1ResourceRequirements | undefined, n === 0 ? place.requests : {}),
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
      // If this run is killed, Kubernetes removes the pod together with the server's pod.
      ...(uid !== undefined && {
        ownerReferences: [{ apiVersion: "v1", kind: "Pod", name: nameOf(pod), uid }],
      }),
    },
    spec: {
      ...spec,
      // The pod must not take the server's DNS name, nor preempt other pods with the server's priority.
      ...{ hostname: undefined, subdomain: undefined, resources: undefined },
      ...{ priorityClassName: undefined, priority: undefined, preemptionPolicy: undefined },
      restartPolicy: "Never",
      automountServiceAccountToken: false,
      terminationGracePeriodSeconds: 0,
      affinity: affinityAt(pod.spec?.affinity, place),
      containers: [...containers, ...initContainers].map(idle),
      volumes,
    },
  };
}

function withRequests(
  base: V1ResourceRequirements = {},
  more: TestPlace["requests"],
): V1ResourceRequirements {
  const atLeast = (amounts: Record<string, string> = {}): Record<string, string> => {
    const raised = Object.entries(more).filter(
      ([name, amount]) => amount > (bytesOf(amounts[name] ?? "") ?? 0),
    );
    return { ...amounts, ...Object.fromEntries(raised.map(([name, amount]) => [name, amount.toFixed(3)])) };
  };
  return { requests: atLeast(base.requests), limits: atLeast(base.limits) };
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
        matchExpressions: [...(labelSelector.matchExpressions ?? []), stays],
      },
    }),
  );
  return {
    ...affinity,
    nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } },
    podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: apart },
  };
}
