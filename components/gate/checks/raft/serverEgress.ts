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
import { covers, hasAnyPeer, peerMatches, portsOf } from "../../read/raft/readPolicies.ts";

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
  const answers = policies.flatMap((policy) =>
    allowRules(policy, pod, "egress").map((rule) => {
      const parts =
        destination === "DNS"
          ? [coversDnsPort(policy, rule), coversDnsPods(policy, rule)]
          : [coversApiPort(policy, rule, apiPort), coversApiServer(policy, rule)];
      return parts.includes("no") ? "no" : answer(!parts.includes("perhaps"), true);
    }),
  );
  const isAllowed = answers.includes("yes") || !policies.some((one) => isolates(one, pod, "egress"));
  return answer(isAllowed, answers.includes("perhaps"));
}

export function answer(isCertain: boolean, isPossible: boolean): Allowed {
  if (isCertain) return "yes";
  return isPossible ? "perhaps" : "no";
}

export function coversDnsPort(policy: Policy, rule: unknown): Allowed {
  const ports = portsOf(policy, rule, "UDP");
  return answer(
    ports.some((one) => covers(one, 53)),
    ports.some((one) => one.name !== undefined || DNS_PORTS.some((port) => covers(one, port))),
  );
}

export function coversDnsPods(policy: Policy, rule: unknown): Allowed {
  if (hasAnyPeer(policy, rule, "to")) return "yes";
  if (policy.kind !== "NetworkPolicy")
    return answer(
      hasEntity(rule, "all", "cluster") ||
        listAt(rule, "toEndpoints").some(
          (one) => leavesNamespace(policy, one) && endpointMatches(one, USUAL_DNS),
        ),
      Object.keys(rule ?? {}).length > 0,
    );
  const peers = listAt(rule, "to").filter(isOutsideNamespace);
  return answer(
    peers.some((peer) => peerMatches(peer, USUAL_DNS)),
    peers.length > 0,
  );
}

export function coversApiPort(policy: Policy, rule: unknown, apiPort: number | undefined): Allowed {
  const ports = portsOf(policy, rule, "TCP");
  const hasName = ports.some(({ name }) => name !== undefined);
  if (apiPort !== undefined)
    return answer(
      ports.some((one) => covers(one, apiPort)),
      hasName,
    );
  const otherUses: readonly number[] = [53, ...RAFT_PORTS];
  return answer(
    ports.some((one) => covers(one, 443) && covers(one, 65535)),
    ports.some(({ first }) => !otherUses.includes(first)) ||
      ports.some(({ first, last }) => last > first + 1),
  );
}

/** The API server is on a node's network or outside the cluster, so a selector of pods rarely matches it. */
function coversApiServer(policy: Policy, rule: unknown): Allowed {
  if (hasAnyPeer(policy, rule, "to")) return "yes";
  if (policy.kind === "NetworkPolicy") return answer(false, listAt(rule, "to").some(isOutsideNamespace));
  return answer(
    hasEntity(rule, "all", "kube-apiserver"),
    Object.keys(rule ?? {}).some((key) => key !== "toEndpoints" && key !== "toPorts"),
  );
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
