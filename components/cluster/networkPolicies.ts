// Reads NetworkPolicies and Cilium's policies, and works out which of them apply to a pod.
import { at, booleanAt, labelsAt, listAt, nameOf, textAt, textsAt } from "./fields.ts";
import { hasOurLabels } from "./fieldOwners.ts";
import { itemsOf, type KubeReader } from "./kubeClient.ts";
import type { KubeObject } from "./kubeObject.ts";
import { selectorMatchesLabels } from "./selector.ts";

export type Direction = "ingress" | "egress";
export const DIRECTIONS: readonly Direction[] = ["ingress", "egress"];

/** Label of every probe pod, whose role is its value, and of the temporary policies for those pods. */
export const PROBE_LABEL = "openbao-raft-migration/probe";

const POD_NAME = "statefulset.kubernetes.io/pod-name";
const POD_INDEX = "apps.kubernetes.io/pod-index";

type Labels = Readonly<Record<string, string>>;

export interface Policy {
  readonly kind: "NetworkPolicy" | "CiliumNetworkPolicy" | "CiliumClusterwideNetworkPolicy";
  readonly name: string;
  /** A NetworkPolicy has one spec. A Cilium policy may have several, each with its own selector. */
  readonly specs: readonly unknown[];
  /** Set if the policy has this program's label. */
  readonly isOurs?: true;
}

/** Everything by which a policy can select a pod. */
export interface PodIdentity {
  readonly name: string;
  readonly labels: Labels;
  readonly namespace: string;
  readonly namespaceLabels: Labels;
  readonly serviceAccount: string;
}

/** Returns the path of the policies of a kind. */
export function policiesPath(kind: Policy["kind"], namespace: string): string {
  if (kind === "NetworkPolicy") return `/apis/networking.k8s.io/v1/namespaces/${namespace}/networkpolicies`;
  return kind === "CiliumNetworkPolicy"
    ? `/apis/cilium.io/v2/namespaces/${namespace}/ciliumnetworkpolicies`
    : "/apis/cilium.io/v2/ciliumclusterwidenetworkpolicies";
}

/**
 * Lists the policies of a kind, except those for the probe pods and those that Cilium rejects. Returns undefined if the
 * kind is not installed.
 */
export async function listPolicies(
  kube: KubeReader,
  kind: Policy["kind"],
  namespace: string,
): Promise<Policy[] | undefined> {
  const path = policiesPath(kind, namespace);
  const answer = await (kind === "NetworkPolicy" ? kube.get<KubeObject>(path) : kube.find<KubeObject>(path));
  if (answer === undefined) return undefined;
  return itemsOf(path, answer)
    .filter((object) => at(object, "metadata", "labels", PROBE_LABEL) === undefined)
    .filter((object) => kind === "NetworkPolicy" || !isRejected(kind, object))
    .map((object) => ({
      kind,
      name: nameOf(object),
      specs: specsOf(object),
      ...(hasOurLabels(object) && { isOurs: true }),
    }));
}

function specsOf(object: unknown): unknown[] {
  return [at(object, "spec"), ...listAt(object, "specs")].filter((spec) => spec !== undefined);
}

/** The ways in which a Cilium rule can name its peers, each after "from" or "to". */
export const CILIUM_PEERS = [
  "Endpoints",
  "Entities",
  "CIDR",
  "CIDRSet",
  "FQDNs",
  "Services",
  "Groups",
  "Nodes",
];

/**
 * Returns true if Cilium rejects the whole policy. Its operator says so in the condition Valid. Older versions write no
 * condition, so the common mistakes that the API server lets through are recognised, too (pkg/policy/api, Sanitize).
 */
function isRejected(kind: Policy["kind"], object: unknown): boolean {
  const valid = listAt(object, "status", "conditions").find((one) => textAt(one, "type") === "Valid");
  if (valid !== undefined) return textAt(valid, "status") === "False";
  const combinesPeers = (rule: unknown): boolean =>
    ["from", "to"].some(
      (side) => CILIUM_PEERS.filter((key) => listAt(rule, side + key).length > 0).length > 1,
    );
  return specsOf(object).some(
    (spec) =>
      (kind === "CiliumNetworkPolicy" && at(spec, "nodeSelector") !== undefined) ||
      DIRECTIONS.some((direction) => listAt(spec, direction).some(combinesPeers)),
  );
}

/** Cilium enforces a spec only in a direction in which it has a rule, whatever its enableDefaultDeny says. */
function hasCiliumRules(spec: unknown, direction: Direction): boolean {
  return listAt(spec, direction).length + listAt(spec, `${direction}Deny`).length > 0;
}

/** Returns the identity of a pod that has exactly the labels of the StatefulSet's template. */
export function templateIdentity(
  statefulSet: unknown,
  namespace: string,
  namespaceLabels: Labels,
): PodIdentity {
  const template = at(statefulSet, "spec", "template");
  return {
    name: nameOf(statefulSet),
    labels: labelsAt(template, "metadata", "labels"),
    namespace,
    namespaceLabels,
    serviceAccount: textAt(template, "spec", "serviceAccountName") ?? "default",
  };
}

/**
 * Returns the identities that the servers will have on Raft, with the labels that the StatefulSet controller adds.
 * Each server appears three times: at its start, which comes first, and with the labels that OpenBao gives an active
 * server and a standby.
 */
export function serverIdentities(template: PodIdentity, replicas: number): [PodIdentity, ...PodIdentity[]] {
  const unsealed = { "openbao-initialized": "true", "openbao-sealed": "false" };
  const roles = [{}, ...["true", "false"].map((active) => ({ ...unsealed, "openbao-active": active }))];
  const server = (ordinal: number, role: Labels): PodIdentity => {
    const name = `${template.name}-${ordinal}`;
    const own = { [POD_NAME]: name, [POD_INDEX]: String(ordinal) };
    return { ...template, name, labels: { ...template.labels, ...own, ...role } };
  };
  const all = Array.from({ length: replicas }, (_, ordinal) => roles.map((role) => server(ordinal, role)));
  return [server(0, {}), ...all.flat().slice(1)];
}

/** Returns the specs of the policy that select the pod. */
export function specsFor({ kind, specs }: Policy, pod: PodIdentity): unknown[] {
  return specs.filter((spec) =>
    kind === "NetworkPolicy"
      ? selectorMatchesLabels(at(spec, "podSelector") ?? {}, pod.labels)
      : DIRECTIONS.some((one) => hasCiliumRules(spec, one)) &&
        endpointMatches(at(spec, "endpointSelector"), pod),
  );
}

/** Returns true if a Cilium selector matches the pod. Cilium derives further labels, and may name their source. */
export function endpointMatches(selector: unknown, pod: PodIdentity): boolean {
  const labels = [
    // Cilium leaves these two labels out of a pod's identity (pkg/labelsfilter).
    ...Object.entries(pod.labels).filter(([key]) => key !== POD_NAME && key !== POD_INDEX),
    ...Object.entries(pod.namespaceLabels).map(([key, value]) => [
      `io.cilium.k8s.namespace.labels.${key}`,
      value,
    ]),
    ["io.kubernetes.pod.namespace", pod.namespace],
    ["io.cilium.k8s.policy.serviceaccount", pod.serviceAccount],
  ];
  const sourced = labels.flatMap(([key, value]) =>
    ["", "k8s:", "any:"].map((source) => [source + key, value]),
  );
  return selectorMatchesLabels(selector, Object.fromEntries(sourced) as Labels);
}

/** Returns true if the policy isolates the pod in this direction, so that only what a rule allows gets through. */
export function isolates(policy: Policy, pod: PodIdentity, direction: Direction): boolean {
  return specsFor(policy, pod).some((spec) => {
    if (policy.kind !== "NetworkPolicy")
      return hasCiliumRules(spec, direction) && booleanAt(spec, "enableDefaultDeny", direction) !== false;
    const hasRules = listAt(spec, direction).length > 0;
    const types = textsAt(spec, "policyTypes").map((type) => type.toLowerCase());
    return types.length === 0 ? direction === "ingress" || hasRules : types.includes(direction);
  });
}

/** Returns the policy's rules that allow traffic of the pod in this direction. */
export function allowRules(policy: Policy, pod: PodIdentity, direction: Direction): unknown[] {
  if (policy.kind === "NetworkPolicy" && !isolates(policy, pod, direction)) return [];
  return specsFor(policy, pod).flatMap((spec) => listAt(spec, direction));
}

/** Returns the Cilium rules that override every allow rule. An empty one only isolates the pod, and is left out. */
export function denyRules(policy: Policy, pod: PodIdentity, direction: Direction): unknown[] {
  return specsFor(policy, pod)
    .flatMap((spec) => listAt(spec, `${direction}Deny`))
    .filter((rule) => JSON.stringify(rule) !== "{}");
}
