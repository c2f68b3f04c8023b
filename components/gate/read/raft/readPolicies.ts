import { at, labelsAt, listAt, numberAt, textAt, textsAt } from "../../../cluster/fields.ts";
import { selectorMatchesLabels } from "../../../cluster/selector.ts";
import { ciliumPolicyObject, POLICY_NAME, RAFT_PORTS } from "../../../cluster/raftPolicyObjects.ts";
import { dryRun } from "../../../cluster/dryRun.ts";
import type { KubeReader } from "../../../cluster/kubeClient.ts";
import { readApiEndpoints, type ApiEndpoints } from "../../../cluster/apiServerEgress.ts";
import {
  allowRules,
  CILIUM_PEERS,
  DIRECTIONS,
  endpointMatches,
  isolates,
  listPolicies,
  serverIdentities,
  templateIdentity,
  type Direction,
  type PodIdentity,
  type Policy,
} from "../../../cluster/networkPolicies.ts";
import { probeIdentity } from "../../../jobs/probePolicies.ts";
import { known, valueOr, type Observed } from "../observed.ts";
import type { Reader } from "../reader.ts";

/** A network policy, with its effect on traffic between the server pods. */
export interface PolicyView extends Policy {
  /** The directions in which the policy isolates every server pod. */
  readonly isolates: readonly Direction[];
  /** The traffic that the policy allows between all server pods, as entries such as "ingress 8201". */
  readonly allows: readonly string[];
}

/** The pods and addresses against which the policies are evaluated. */
export interface PolicySubjects extends ApiEndpoints {
  readonly servers: readonly [PodIdentity, ...PodIdentity[]];
  readonly probe: PodIdentity;
  /** True if Cilium's policies have no field enableDefaultDeny. It is only read if one of them isolates the servers. */
  readonly isOldCilium?: boolean | undefined;
}

type Pods = Pick<PolicySubjects, "servers" | "probe">;
type CiliumPolicies = Observed<readonly PolicyView[] | undefined>;

/**
 * Starts reading the network policies. Each part of the result is a promise, so that all reads run at the same time.
 * @param labels the labels of the server's pod template
 */
export function readPolicies(
  reader: Reader,
  set: Promise<Observed<unknown>>,
  space: Promise<Observed<unknown>>,
  labels: Promise<Readonly<Record<string, string>>>,
) {
  const pods = Promise.all([set, space, labels]).then((found) => identifyPods(reader.config, ...found));
  const ciliumPolicies = readCiliumPolicies(reader, pods);
  return {
    policies: readNetworkPolicies(reader, pods),
    ciliumPolicies,
    policySubjects: readSubjects(reader, pods, ciliumPolicies),
  };
}

/** Returns the labels and other properties by which a policy can select each server and the probe pods. */
function identifyPods(
  { namespace, release, replicas }: Reader["config"],
  set: Observed<unknown>,
  space: Observed<unknown>,
  labels: Readonly<Record<string, string>>,
): Pods {
  const namespaceLabels = labelsAt(valueOr(space, undefined), "metadata", "labels");
  const identity = templateIdentity(valueOr(set, undefined), namespace, namespaceLabels);
  const template = { ...identity, name: release, labels };
  return { servers: serverIdentities(template, replicas), probe: probeIdentity(template) };
}

function readNetworkPolicies(reader: Reader, pods: Promise<Pods>): Promise<Observed<readonly PolicyView[]>> {
  return reader.read("the NetworkPolicies", async (kube) => {
    const policies = (await listPolicies(kube, "NetworkPolicy", reader.config.namespace)) ?? [];
    const { servers } = await pods;
    return policies.map((policy) => policyView(policy, servers));
  });
}

/** The value is undefined if the cluster has no Cilium. */
function readCiliumPolicies(reader: Reader, pods: Promise<Pods>): Promise<CiliumPolicies> {
  const { namespace } = reader.config;
  return reader.read("the CiliumNetworkPolicies", async (kube) => {
    const [namespaced, clusterWide = []] = await Promise.all([
      listPolicies(kube, "CiliumNetworkPolicy", namespace),
      listPolicies(kube, "CiliumClusterwideNetworkPolicy", namespace),
    ]);
    if (namespaced === undefined) return undefined;
    const { servers } = await pods;
    return [...namespaced, ...clusterWide].map((policy) => policyView(policy, servers));
  });
}

async function readSubjects(
  reader: Reader,
  pods: Promise<Pods>,
  ciliumPolicies: Promise<CiliumPolicies>,
): Promise<Observed<PolicySubjects>> {
  const [identities, endpoints, isOldCilium] = await Promise.all([
    pods,
    reader.read("the API server's endpoints", readApiEndpoints),
    ciliumPolicies.then((policies) => readIsOldCilium(reader, policies)),
  ]);
  return known({ ...identities, ...valueOr(endpoints, {}), isOldCilium });
}

/** Returns undefined if no Cilium policy isolates the servers, or if the dry run gives no answer. */
async function readIsOldCilium(reader: Reader, ciliumPolicies: CiliumPolicies): Promise<boolean | undefined> {
  const { namespace, release } = reader.config;
  const policies = valueOr(ciliumPolicies, undefined) ?? [];
  if (!policies.some((policy) => policy.isolates.length > 0)) return undefined;
  const dropped = await reader.read("Cilium's fields", (kube) =>
    dropsEnableDefaultDeny(kube, namespace, release),
  );
  return valueOr(dropped, undefined);
}

/** Returns true if the API server drops enableDefaultDeny in a dry run. The Roles do not allow reading the CRD. */
async function dropsEnableDefaultDeny(
  kube: KubeReader,
  namespace: string,
  release: string,
): Promise<boolean | undefined> {
  const policy = ciliumPolicyObject({ namespace, release }, ["Ingress"]);
  const metadata = { ...policy.metadata, name: `${POLICY_NAME}-dry-run` };
  const { stored } = await dryRun(kube, namespace, { object: { ...policy, metadata } });
  return stored && at(stored, "spec", "enableDefaultDeny") === undefined;
}

function policyView(policy: Policy, servers: readonly PodIdentity[]): PolicyView {
  const isolated = DIRECTIONS.filter((direction) => servers.every((pod) => isolates(policy, pod, direction)));
  const isOpenBetweenAll = (direction: Direction, port: number): boolean =>
    servers.every((pod) => servers.every((peer) => allowsPeer(policy, pod, direction, peer, port)));
  const allows = DIRECTIONS.flatMap((direction) =>
    RAFT_PORTS.filter((port) => isOpenBetweenAll(direction, port)).map((port) => `${direction} ${port}`),
  );
  return { ...policy, specs: withShortTexts(policy.specs), isolates: isolated, allows };
}

/** The state keeps the specs, so their texts get the same limit as every other text that is read from the cluster. */
function withShortTexts(specs: readonly unknown[]): unknown[] {
  return JSON.parse(JSON.stringify(specs), (_, value: unknown) => textAt(value) ?? value) as unknown[];
}

/**
 * Returns true if the policy allows a pod TCP traffic with another server. A rule that this function does not
 * understand counts as allowing nothing. So does an ipBlock, because the addresses of future pods are not known.
 */
export function allowsPeer(
  policy: Policy,
  pod: PodIdentity,
  direction: Direction,
  peer: PodIdentity,
  port: number,
): boolean {
  return allowRules(policy, pod, direction).some(
    (rule) => coversServerPort(policy, rule, port) && namesPeer(policy, rule, direction, peer),
  );
}

/** The names that the chart gives to the server's ports. */
const PORT_NAMES: Readonly<Record<number, readonly string[]>> = {
  8200: ["http", "https"],
  8201: ["https-internal"],
};

export function coversServerPort(policy: Policy, rule: unknown, port: number): boolean {
  return portsOf(policy, rule, "TCP").some(
    (one) => covers(one, port) || PORT_NAMES[port]?.includes(one.name ?? ""),
  );
}

/** Returns true if the peers of a rule include this server. */
export function namesPeer(policy: Policy, rule: unknown, direction: Direction, peer: PodIdentity): boolean {
  const side = direction === "ingress" ? "from" : "to";
  if (hasAnyPeer(policy, rule, side)) return true;
  if (policy.kind === "NetworkPolicy") return listAt(rule, side).some((one) => peerMatches(one, peer));
  return (
    textsAt(rule, `${side}Entities`).some((entity) => entity === "all" || entity === "cluster") ||
    listAt(rule, `${side}Endpoints`).some((selector) => endpointMatches(selector, peer))
  );
}

/** Returns true if the selectors of a NetworkPolicy's peer match the pod. */
export function peerMatches(peer: unknown, pod: PodIdentity): boolean {
  return (
    at(peer, "ipBlock") === undefined &&
    selectorMatchesLabels(at(peer, "namespaceSelector") ?? {}, pod.namespaceLabels) &&
    selectorMatchesLabels(at(peer, "podSelector") ?? {}, pod.labels)
  );
}

/**
 * Returns true if a rule names no peer, and so allows all. As in Cilium (pkg/policy, mergeIngress), that needs ports in
 * a Cilium rule: the empty rule {} allows nothing.
 */
export function hasAnyPeer({ kind }: Policy, rule: unknown, side: "from" | "to"): boolean {
  if (kind === "NetworkPolicy") return listAt(rule, side).length === 0;
  return at(rule, "toPorts") !== undefined && CILIUM_PEERS.every((key) => at(rule, side + key) === undefined);
}

/** A range of ports, or a named port, whose range is empty. */
export interface PortRange {
  readonly first: number;
  readonly last: number;
  readonly name?: string;
}

const ALL_PORTS: PortRange = { first: 1, last: 65535 };

export function covers({ first, last }: PortRange, port: number): boolean {
  return first <= port && port <= last;
}

/** Returns the ports of a protocol that a rule allows. */
export function portsOf({ kind }: Policy, rule: unknown, protocol: "TCP" | "UDP"): PortRange[] {
  const isCilium = kind !== "NetworkPolicy";
  const ports = isCilium
    ? listAt(rule, "toPorts").flatMap((one) => listAt(one, "ports"))
    : listAt(rule, "ports");
  if (ports.length === 0) return at(rule, "icmps") === undefined ? [ALL_PORTS] : [];
  return ports
    .filter((one) => [protocol, "ANY"].includes(textAt(one, "protocol") ?? (isCilium ? "ANY" : "TCP")))
    .map((one) => {
      const port = numberAt(one, "port") ?? textAt(one, "port") ?? 0;
      const first = Number(port);
      if (Number.isNaN(first)) return { first: 0, last: -1, name: String(port) };
      return first === 0 ? ALL_PORTS : { first, last: numberAt(one, "endPort") || first };
    });
}
