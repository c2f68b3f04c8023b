import { isDeepStrictEqual } from "node:util";
import { at, booleanAt, listAt, nameOf, numberAt, textAt, textsAt } from "../../../cluster/fields";
import { selectorMatchesLabels } from "../../../cluster/selector";
import { RAFT_PORTS } from "../../../cluster/raftPolicyObjects";

export type Direction = "ingress" | "egress";

/** The effect of one network policy on traffic between two server pods. */
export interface PolicyView {
  readonly kind: "NetworkPolicy" | "CiliumNetworkPolicy" | "CiliumClusterwideNetworkPolicy";
  readonly name: string;
  /** The directions in which the policy isolates the server's pods. */
  readonly isolates: readonly Direction[];
  /** The traffic that the policy allows between server pods, as entries such as "ingress 8201". */
  readonly allows: readonly string[];
  /**
   * True if the policy has a deny rule, which overrides every allow rule. An empty Cilium deny rule does not
   * count, because it only isolates the pods, like an empty allow rule.
   */
  readonly denies: boolean;
  /** The selectors of the pods whose egress the policy restricts, whether or not they are servers. */
  readonly egressSelectors: readonly unknown[];
}

type Labels = Readonly<Record<string, string>>;

/** Returns true if the policy restricts the egress of a pod with these labels in the server's namespace. */
export function restrictsEgressOf(policy: PolicyView, namespace: string, labels: Labels): boolean {
  return policy.egressSelectors.some((one) => endpointMatches(one, withNamespace(labels, namespace)));
}

function withNamespace(labels: Labels, namespace: string): Labels {
  return {
    ...labels,
    "k8s:io.kubernetes.pod.namespace": namespace,
    "io.kubernetes.pod.namespace": namespace,
  };
}

export function networkPolicyView(
  object: unknown,
  labels: Readonly<Record<string, string>>,
  namespaceLabels: Readonly<Record<string, string>>,
): PolicyView {
  const spec = at(object, "spec");
  const selected = selectorMatchesLabels(at(spec, "podSelector") ?? {}, labels);
  const types = textsAt(spec, "policyTypes");
  const isolates: Direction[] = [];
  if (selected && (types.length === 0 || types.includes("Ingress"))) isolates.push("ingress");
  const hasEgress = types.includes("Egress") || (types.length === 0 && listAt(spec, "egress").length > 0);
  if (selected && hasEgress) isolates.push("egress");
  const egressSelectors = hasEgress ? [at(spec, "podSelector") ?? {}] : [];
  const allows = isolates.flatMap((direction) =>
    RAFT_PORTS.filter((port) =>
      listAt(spec, direction).some(
        (rule) =>
          allowsPort(rule, port) &&
          allowsPeer(rule, direction === "ingress" ? "from" : "to", labels, namespaceLabels),
      ),
    ).map((port) => `${direction} ${port}`),
  );
  return { kind: "NetworkPolicy", name: nameOf(object), isolates, allows, denies: false, egressSelectors };
}

function allowsPort(rule: unknown, port: number): boolean {
  const ports = listAt(rule, "ports");
  return (
    ports.length === 0 ||
    ports.some((one) => {
      if ((textAt(one, "protocol") ?? "TCP") !== "TCP") return false;
      const first = at(one, "port");
      if (first === undefined) return true;
      if (first === port) return true;
      if (first === "http" || first === "https") return port === 8200;
      if (first === "https-internal") return port === 8201;
      const last = numberAt(one, "endPort");
      return typeof first === "number" && last !== undefined && first <= port && port <= last;
    })
  );
}

function allowsPeer(
  rule: unknown,
  key: "from" | "to",
  labels: Readonly<Record<string, string>>,
  namespaceLabels: Readonly<Record<string, string>>,
): boolean {
  const peers = listAt(rule, key);
  return (
    peers.length === 0 ||
    peers.some((peer) => {
      // An ipBlock does not count as allowing the traffic, because the addresses of future pods are not known
      // yet.
      if (at(peer, "ipBlock") !== undefined) return false;
      const space = at(peer, "namespaceSelector");
      const pods = at(peer, "podSelector");
      return (
        (space === undefined || selectorMatchesLabels(space, namespaceLabels)) &&
        (pods === undefined || selectorMatchesLabels(pods, labels))
      );
    })
  );
}

/**
 * Evaluates a Cilium network policy for traffic between server pods. A rule that this function does not
 * understand counts as allowing nothing.
 */
export function ciliumPolicyView(
  object: unknown,
  kind: PolicyView["kind"],
  namespace: string,
  labels: Readonly<Record<string, string>>,
): PolicyView {
  const specs = [at(object, "spec"), ...listAt(object, "specs")].filter((spec) => spec !== undefined);
  const own = withNamespace(labels, namespace);
  const mine = specs.filter((spec) => endpointMatches(at(spec, "endpointSelector"), own));
  const isolates = (["ingress", "egress"] as const).filter((direction) =>
    mine.some((spec) => ciliumIsolates(spec, direction)),
  );
  const allows = isolates.flatMap((direction) =>
    RAFT_PORTS.filter((port) =>
      mine
        .flatMap((spec) => listAt(spec, direction))
        .some((rule) => ciliumRuleAllows(rule, direction, port, own)),
    ).map((port) => `${direction} ${port}`),
  );
  const denies = mine
    .flatMap((spec) => [...listAt(spec, "ingressDeny"), ...listAt(spec, "egressDeny")])
    .some((rule) => !isDeepStrictEqual(rule, {}));
  const egressSelectors = specs
    .filter((spec) => ciliumIsolates(spec, "egress"))
    .map((spec) => at(spec, "endpointSelector"));
  return { kind, name: nameOf(object), isolates, allows, denies, egressSelectors };
}

/**
 * Returns true if the policy isolates the pods in this direction. As in Cilium (pkg/policy/api, Sanitize),
 * enableDefaultDeny takes precedence, and an empty list of rules isolates nothing.
 */
function ciliumIsolates(spec: unknown, direction: Direction): boolean {
  const said = booleanAt(spec, "enableDefaultDeny", direction);
  return said ?? (listAt(spec, direction).length > 0 || listAt(spec, `${direction}Deny`).length > 0);
}

function endpointMatches(selector: unknown, labels: Readonly<Record<string, string>>): boolean {
  if (selector === undefined) return false;
  const plain = Object.fromEntries(
    Object.entries(labels).flatMap(([key, value]) => [
      [key, value],
      [`k8s:${key}`, value],
      [`any:${key}`, value],
    ]),
  );
  return selectorMatchesLabels(selector, plain);
}

function ciliumRuleAllows(
  rule: unknown,
  direction: Direction,
  port: number,
  labels: Readonly<Record<string, string>>,
): boolean {
  const side = direction === "ingress" ? "from" : "to";
  const endpoints = at(rule, `${side}Endpoints`);
  const entities = textsAt(rule, `${side}Entities`);
  const others = [
    `${side}CIDR`,
    `${side}CIDRSet`,
    `${side}FQDNs`,
    `${side}Services`,
    `${side}Groups`,
    `${side}Nodes`,
  ];
  const anyPeer =
    endpoints === undefined && entities.length === 0 && others.every((key) => at(rule, key) === undefined);
  const named =
    entities.some((entity) => entity === "all" || entity === "cluster") ||
    listAt(rule, `${side}Endpoints`).some((selector) => endpointMatches(selector, labels));
  // As in Cilium (pkg/policy, mergeIngress), a rule without ports allows only the peers that it names, so the
  // empty rule {} allows nothing.
  if (at(rule, "toPorts") === undefined) return named && at(rule, "icmps") === undefined;
  const ports = listAt(rule, "toPorts").flatMap((one) => listAt(one, "ports"));
  return (
    (named || anyPeer) &&
    ports.some(
      (one) =>
        ["TCP", "ANY", undefined].includes(textAt(one, "protocol")) &&
        ["0", String(port)].includes(textAt(one, "port") ?? ""),
    )
  );
}
