import { isDeepStrictEqual } from "node:util";
import { OUR_LABELS } from "./fieldOwners.ts";
import { at, listAt } from "./fields.ts";

export const RAFT_PORTS = [8200, 8201] as const;
/**
 * The name of the NetworkPolicy and of the CiliumNetworkPolicy that stage network creates. A run that has
 * lost its Pulumi state finds them by this name.
 */
export const POLICY_NAME = "openbao-raft";

export type Direction = "Ingress" | "Egress";

/** Istio's ambient mode tunnels all traffic between pods through this port, which is the one that policies see. */
export const AMBIENT_PORT = 15008;

/** A node joins over the API port and replicates over the cluster port, so both are needed (hazard H4). */
export function peerPorts(isAmbient = false): number[] {
  return [...RAFT_PORTS, ...(isAmbient ? [AMBIENT_PORT] : [])];
}

/** How the policy is adapted to a cluster. Each field is false by default. */
export interface PolicyForm {
  /** Selects only the servers, and no other pod with their name and instance. */
  readonly serversOnly?: boolean;
  /** Leaves out the snapshot agent of every chart, and not only that of chart 0.29.4 and older. */
  readonly bothAgentLabels?: boolean;
  /** Also opens the port of Istio's ambient mode. */
  readonly ambient?: boolean;
  /** Leaves out the field enableDefaultDeny, which Cilium 1.15 and older do not have. */
  readonly oldCilium?: boolean;
}

/** Returns the form in which an existing policy was created. */
export function formOf(spec: unknown): PolicyForm {
  const expressions = at(at(spec, "podSelector") ?? at(spec, "endpointSelector"), "matchExpressions");
  const rule = at(spec, "ingress", 0) ?? at(spec, "egress", 0);
  const ports = listAt(at(rule, "toPorts", 0) ?? rule, "ports");
  return {
    serversOnly: isDeepStrictEqual(expressions, expressionsOf({ serversOnly: true })),
    bothAgentLabels: isDeepStrictEqual(expressions, expressionsOf({ bothAgentLabels: true })),
    ambient: ports.some((one) => Number(at(one, "port")) === AMBIENT_PORT),
    oldCilium: at(spec, "endpointSelector") !== undefined && at(spec, "enableDefaultDeny") === undefined,
  };
}

/** Identifies the server pods that a network policy applies to. */
export interface PolicyTarget extends PolicyForm {
  readonly namespace: string;
  /** Name of the StatefulSet. */
  readonly release: string;
  /**
   * The labels of the server pods. @default the labels that the official chart sets for a release with this
   * name
   */
  readonly podLabels?: Labels | undefined;
}

type Labels = Readonly<Record<string, string>>;
const [NAME, INSTANCE] = ["app.kubernetes.io/name", "app.kubernetes.io/instance"];

/**
 * A complete network policy as stage network creates it. The same object is applied to the cluster and
 * committed to Git.
 */
export interface RaftPolicyObject {
  readonly apiVersion: string;
  readonly kind: "NetworkPolicy" | "CiliumNetworkPolicy";
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly labels: Record<string, string>;
  };
  readonly spec: Readonly<Record<string, unknown>>;
}

/**
 * Returns the labels by which this program's network policies select the server pods. The network probe pods
 * get the same labels (ADR 0003). The values are taken from `podLabels`, because they differ from the
 * defaults if the chart uses nameOverride, or if the Helm release and the StatefulSet have different names.
 */
export function serverLabels(release: string, podLabels: Labels = {}): Record<string, string> {
  return { [NAME]: podLabels[NAME] ?? "openbao", [INSTANCE]: podLabels[INSTANCE] ?? release };
}

/** Returns the NetworkPolicy that allows Raft traffic between the server pods. */
export function networkPolicyObject(place: PolicyTarget, directions: readonly Direction[]): RaftPolicyObject {
  return {
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: metadata(place),
    spec: raftPolicySpec(place.release, directions, place),
  };
}

/** Returns the CiliumNetworkPolicy that allows Raft traffic between the server pods. */
export function ciliumPolicyObject(place: PolicyTarget, directions: readonly Direction[]): RaftPolicyObject {
  return {
    apiVersion: "cilium.io/v2",
    kind: "CiliumNetworkPolicy",
    metadata: metadata(place),
    spec: ciliumPolicySpec(place.release, directions, place),
  };
}

/**
 * Returns the expressions that exclude the chart's snapshot agent, which has the server's name and instance. A policy that
 * selected the agent could cut it off from S3. Chart 0.29.5 has renamed the agent's label.
 */
function expressionsOf({ serversOnly, bothAgentLabels }: PolicyForm) {
  if (serversOnly) return [{ key: "component", operator: "In", values: ["server"] }];
  const keys = ["component", ...(bothAgentLabels ? ["app.kubernetes.io/component"] : [])];
  return keys.map((key) => ({ key, operator: "NotIn", values: ["snapshot-agent"] }));
}

type SpecOptions = Omit<PolicyTarget, "namespace" | "release">;

/** Returns the spec of the NetworkPolicy. Its peers include the network probe pods. */
export function raftPolicySpec(
  release: string,
  directions: readonly Direction[],
  { podLabels, ambient, ...form }: SpecOptions = {},
) {
  const server = { matchLabels: serverLabels(release, podLabels) };
  const ports = peerPorts(ambient).map((port) => ({ protocol: "TCP", port }));
  return {
    podSelector: { ...server, matchExpressions: expressionsOf(form) },
    policyTypes: [...directions],
    ...(directions.includes("Ingress") && { ingress: [{ from: [{ podSelector: server }], ports }] }),
    ...(directions.includes("Egress") && { egress: [{ to: [{ podSelector: server }], ports }] }),
  };
}

/**
 * Returns the spec of the CiliumNetworkPolicy. Cilium expects ports as strings, and its selectors only match
 * pods in the policy's namespace. With enableDefaultDeny switched off, the policy can only allow.
 */
export function ciliumPolicySpec(
  release: string,
  directions: readonly Direction[],
  { podLabels, ambient, oldCilium, ...form }: SpecOptions = {},
) {
  const server = { matchLabels: serverLabels(release, podLabels) };
  const toPorts = [{ ports: peerPorts(ambient).map((port) => ({ port: String(port), protocol: "TCP" })) }];
  return {
    endpointSelector: { ...server, matchExpressions: expressionsOf(form) },
    ...(!oldCilium && { enableDefaultDeny: { ingress: false, egress: false } }),
    ...(directions.includes("Ingress") && { ingress: [{ fromEndpoints: [server], toPorts }] }),
    ...(directions.includes("Egress") && { egress: [{ toEndpoints: [server], toPorts }] }),
  };
}

function metadata({ namespace }: PolicyTarget): RaftPolicyObject["metadata"] {
  return {
    name: POLICY_NAME,
    namespace,
    labels: { ...OUR_LABELS },
  };
}
