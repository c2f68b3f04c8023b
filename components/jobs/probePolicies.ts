// The probe pods lack some labels of the server (ADR 3). This file builds the temporary policies with which they are
// restricted exactly as the first server is, and says for which servers their results then hold.
import { isDeepStrictEqual } from "node:util";
import { OUR_LABELS } from "../cluster/fieldOwners.ts";
import {
  allowRules,
  denyRules,
  DIRECTIONS,
  isolates,
  PROBE_LABEL,
  specsFor,
  type Direction,
  type PodIdentity,
  type Policy,
} from "../cluster/networkPolicies.ts";
import { peerPorts, POLICY_NAME } from "../cluster/raftPolicyObjects.ts";
import { CANARY_PORTS, probeLabels } from "./probePods.ts";
import { isAmbient } from "./serviceMesh.ts";

type Servers = readonly [PodIdentity, ...PodIdentity[]];

const PROBES = { matchExpressions: [{ key: PROBE_LABEL, operator: "Exists" }] };

/** Returns the identity of a probe pod that connects to the others. */
export function probeIdentity(template: PodIdentity): PodIdentity {
  return { ...template, name: "probe", labels: probeLabels(template.labels, "client") };
}

/**
 * Returns the policies to add for the probe pods: a copy of each policy that selects the first server but not the
 * probes, and an exception for what restricts only the probes. A cluster-wide policy is not copied, because its rules
 * mean something else in a namespace.
 */
export function probePolicies(policies: readonly Policy[], servers: Servers, probe: PodIdentity): Policy[] {
  const copies = policies.flatMap((policy) => {
    const shared = specsFor(policy, probe);
    const missing = specsFor(policy, servers[0]).filter((spec) => !shared.includes(spec));
    if (missing.length === 0 || policy.kind === "CiliumClusterwideNetworkPolicy") return [];
    const selector = policy.kind === "NetworkPolicy" ? "podSelector" : "endpointSelector";
    return [{ ...policy, specs: missing.map((spec) => ({ ...(spec as object), [selector]: PROBES })) }];
  });
  const exceptions = DIRECTIONS.flatMap((direction): Policy[] => {
    const isProbeIsolated = [...policies, ...copies].some((one) => isolates(one, probe, direction));
    if (!isProbeIsolated || restrictsAll(policies, servers, direction)) return [];
    // The policy openbao-raft does not cover this direction, and a rule that admits servers by their labels does
    // not admit a probe. Check policies-per-pod evaluates such rules.
    const peers = { [direction === "ingress" ? "from" : "to"]: [{ podSelector: PROBES }] };
    const raftOnly = {
      ...peers,
      ports: peerPorts(isAmbient(probe)).map((port) => ({ protocol: "TCP", port })),
    };
    const rule = policies.some((one) => isolates(one, servers[0], direction)) ? raftOnly : {};
    const policyTypes = [direction === "ingress" ? "Ingress" : "Egress"];
    const spec = { podSelector: PROBES, policyTypes, [direction]: [rule] };
    return [{ kind: "NetworkPolicy", name: direction, specs: [spec] }];
  });
  return [...copies, ...exceptions];
}

/**
 * Returns the directions in which the probes must wait for the policies, and the policy that this needs. Cilium's own
 * policies do not count, because Cilium applies them before a pod starts.
 */
export function planCanaries(
  policies: readonly Policy[],
  server: PodIdentity,
): { awaited: Direction[]; added: Policy[] } {
  const awaited = DIRECTIONS.filter((direction) =>
    policies.some((one) => one.kind === "NetworkPolicy" && isolates(one, server, direction)),
  );
  if (awaited.length < DIRECTIONS.length) return { awaited, added: [] };
  // Each canary port is opened in the other direction, so that only its own can close it. The ingress rule names no
  // peer, because the CNI does not yet know the client as one.
  const spec = {
    podSelector: PROBES,
    policyTypes: ["Ingress", "Egress"],
    ingress: [{ ports: [{ protocol: "TCP", port: CANARY_PORTS.egress }] }],
    egress: [{ to: [{ podSelector: PROBES }], ports: [{ protocol: "TCP", port: CANARY_PORTS.ingress }] }],
  };
  return { awaited, added: [{ kind: "NetworkPolicy", name: "canaries", specs: [spec] }] };
}

/** Returns true if one of the user's policies isolates every server, so that stage network opens the Raft ports. */
export function restrictsAll(policies: readonly Policy[], servers: Servers, direction: Direction): boolean {
  return policies.some(
    (one) => one.name !== POLICY_NAME && servers.every((server) => isolates(one, server, direction)),
  );
}

/** Returns the servers for which the probes' connections to DNS and the API server prove something. */
export function testedServers(all: readonly Policy[], servers: Servers, probe: PodIdentity): PodIdentity[] {
  // The policy openbao-raft is left out, because it allows neither DNS nor the API server.
  const policies = all.filter(({ name }) => name !== POLICY_NAME);
  const ofProbe = egressOf([...policies, ...probePolicies(policies, servers, probe)], probe);
  return servers.filter((server) => isDeepStrictEqual(egressOf(policies, server), ofProbe));
}

/** Returns the egress rules of a pod in a form that can be compared. */
function egressOf(policies: readonly Policy[], pod: PodIdentity): Set<string> {
  const texts = (rulesOf: typeof allowRules, from: readonly Policy[]) =>
    from.flatMap((one) => rulesOf(one, pod, "egress")).map((rule) => JSON.stringify(rule));
  const allowsAll =
    !policies.some((one) => isolates(one, pod, "egress")) ||
    texts(
      allowRules,
      policies.filter(({ kind }) => kind === "NetworkPolicy"),
    ).includes("{}");
  const allowed = allowsAll
    ? ["all"]
    : texts(allowRules, policies).filter((text) => !text.includes(PROBE_LABEL));
  return new Set([...allowed, ...texts(denyRules, policies).map((text) => `deny ${text}`)]);
}

/**
 * Returns the object for one of `probePolicies`. Kubernetes deletes it together with the pod that owns it, so the
 * program needs no permission to delete policies.
 */
export function probePolicyObject(
  { kind, specs }: Policy,
  index: number,
  owner: { name: string; uid: string },
) {
  return {
    apiVersion: kind === "NetworkPolicy" ? "networking.k8s.io/v1" : "cilium.io/v2",
    kind,
    metadata: {
      name: `openbao-raft-probe-${index}`,
      labels: { [PROBE_LABEL]: "policy", ...OUR_LABELS },
      ownerReferences: [{ apiVersion: "v1", kind: "Pod", ...owner }],
    },
    ...(kind === "NetworkPolicy" ? { spec: specs[0] } : { specs }),
  };
}
