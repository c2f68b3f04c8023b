// Decides from the network policies alone whether a server may reach the API server and DNS.
import type { Destination } from "../../../cluster/apiServerEgress.ts";
import { at, listAt, textsAt } from "../../../cluster/fields.ts";
import {
  allowRules,
  endpointMatches,
  isolates,
  type PodIdentity,
  type Policy,
} from "../../../cluster/networkPolicies.ts";
import { RAFT_PORTS } from "../../../cluster/raftPolicyObjects.ts";
import { covers, hasAnyPeer, peerMatches, portsOf, type PortRange } from "../../read/raft/readPolicies.ts";

/** The answer is "perhaps" if it depends on addresses, on the names of ports, or on the CNI. */
export type Allowed = "yes" | "perhaps" | "no";

/** The DNS pods of most clusters. Other DNS servers exist, so a rule that selects other pods may allow DNS, too. */
const USUAL_DNS: PodIdentity = {
  name: "coredns",
  labels: { "k8s-app": "kube-dns" },
  namespace: "kube-system",
  namespaceLabels: { "kubernetes.io/metadata.name": "kube-system" },
  serviceAccount: "coredns",
};

/** The ports that DNS pods listen on. OpenShift uses 5353, and some providers 1053 or 8053. */
const DNS_PORTS = [53, 1053, 5353, 8053];

/**
 * Says whether the allow rules let a pod reach a destination. They add up, also across kinds, as they do in Cilium.
 * @param apiPort the port on which the API server listens, if it is known
 */
export function allowsEgress(
  policies: readonly Policy[],
  pod: PodIdentity,
  destination: Destination,
  apiPort: number | undefined,
): Allowed {
  const isRestricted = policies.some((policy) => isolates(policy, pod, "egress"));
  if (!isRestricted) return "yes";
  const coversDestination = (policy: Policy, rule: unknown): Allowed =>
    destination === "DNS"
      ? allOf([coversDnsPort(policy, rule), coversDnsPods(policy, rule)])
      : allOf([coversApiPort(policy, rule, apiPort), coversApiServer(policy, rule)]);
  return anyOf(
    policies.flatMap((policy) =>
      allowRules(policy, pod, "egress").map((rule) => coversDestination(policy, rule)),
    ),
  );
}

/** Combines conditions that must all hold, such as the ports and the peers of one rule. */
export function allOf(answers: readonly Allowed[]): Allowed {
  if (answers.includes("no")) return "no";
  return answers.includes("perhaps") ? "perhaps" : "yes";
}

/** Combines alternatives, such as the rules of a policy. */
export function anyOf(answers: readonly Allowed[]): Allowed {
  if (answers.includes("yes")) return "yes";
  return answers.includes("perhaps") ? "perhaps" : "no";
}

export function coversDnsPort(policy: Policy, rule: unknown): Allowed {
  const ports = portsOf(policy, rule, "UDP");
  if (ports.some((range) => covers(range, 53))) return "yes";
  const hasOtherDnsPort = ports.some((range) => DNS_PORTS.some((port) => covers(range, port)));
  return hasOtherDnsPort || ports.some(isNamedPort) ? "perhaps" : "no";
}

export function coversDnsPods(policy: Policy, rule: unknown): Allowed {
  if (hasAnyPeer(policy, rule, "to")) return "yes";
  if (policy.kind === "NetworkPolicy") {
    const outsidePeers = listAt(rule, "to").filter(isOutsideNamespace);
    if (outsidePeers.some((peer) => peerMatches(peer, USUAL_DNS))) return "yes";
    return outsidePeers.length > 0 ? "perhaps" : "no";
  }
  const selectsUsualDns = listAt(rule, "toEndpoints").some(
    (selector) => leavesNamespace(policy, selector) && endpointMatches(selector, USUAL_DNS),
  );
  if (selectsUsualDns || hasEntity(rule, "all", "cluster")) return "yes";
  const isEmptyRule = Object.keys(rule ?? {}).length === 0;
  return isEmptyRule ? "no" : "perhaps";
}

export function coversApiPort(policy: Policy, rule: unknown, apiPort: number | undefined): Allowed {
  const ports = portsOf(policy, rule, "TCP");
  if (apiPort === undefined) return anyOf(ports.map(coversUnknownApiPort));
  if (ports.some((range) => covers(range, apiPort))) return "yes";
  return ports.some(isNamedPort) ? "perhaps" : "no";
}

/** An API server listens on port 443 or a higher one, and not on a port of DNS or Raft. */
function coversUnknownApiPort(range: PortRange): Allowed {
  if (covers(range, 443) && covers(range, 65535)) return "yes";
  const portsOfOthers: readonly number[] = [53, ...RAFT_PORTS];
  const isOnlyForOthers = portsOfOthers.includes(range.first) && range.last <= range.first + 1;
  return isOnlyForOthers ? "no" : "perhaps";
}

/** The API server is on a node's network or outside the cluster, so a selector of pods rarely matches it. */
function coversApiServer(policy: Policy, rule: unknown): Allowed {
  if (hasAnyPeer(policy, rule, "to")) return "yes";
  if (policy.kind === "NetworkPolicy") return listAt(rule, "to").some(isOutsideNamespace) ? "perhaps" : "no";
  if (hasEntity(rule, "all", "kube-apiserver")) return "yes";
  const namesOnlyPods = Object.keys(rule ?? {}).every((key) => key === "toEndpoints" || key === "toPorts");
  return namesOnlyPods ? "no" : "perhaps";
}

function isNamedPort({ name }: PortRange): boolean {
  return name !== undefined;
}

function isOutsideNamespace(peer: unknown): boolean {
  return (at(peer, "ipBlock") ?? at(peer, "namespaceSelector")) !== undefined;
}

/** A selector in a CiliumNetworkPolicy matches only pods of the policy's namespace, unless it mentions a namespace. */
function leavesNamespace({ kind }: Policy, selector: unknown): boolean {
  return (
    kind === "CiliumClusterwideNetworkPolicy" ||
    /pod\.namespace|namespace\.labels/.test(JSON.stringify(selector))
  );
}

export function hasEntity(rule: unknown, ...entities: readonly string[]): boolean {
  return textsAt(rule, "toEntities").some((entity) => entities.includes(entity));
}
