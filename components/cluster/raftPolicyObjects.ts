import { OUR_LABELS } from "./fieldOwners";

export const RAFT_PORTS = [8200, 8201] as const;
/** Name of both kinds of policy that stage network makes; a run with lost state finds them by this name. */
export const POLICY_NAME = "openbao-raft";

export type Direction = "Ingress" | "Egress";

/** A node joins over the API port and replicates over the cluster port, so both are needed (hazard H4). */
const PORTS = RAFT_PORTS.map((port) => ({ protocol: "TCP", port }));

/** Where the server's pods are, and what they are called. */
export interface PolicyPlace {
  readonly namespace: string;
  /** Name of the StatefulSet. */
  readonly release: string;
  /** Labels of the server's pods. @default those that the official chart gives for a release of that name */
  readonly podLabels?: Labels | undefined;
}

type Labels = Readonly<Record<string, string>>;
const [NAME, INSTANCE] = ["app.kubernetes.io/name", "app.kubernetes.io/instance"];

/** A whole policy of stage network, the same in the cluster and in Git. */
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
 * The labels by which the program's policies select the server; the probe pods carry them (ADR 0003). A chart with
 * nameOverride, or a release of another name than its StatefulSet, gives others than the usual.
 */
export function serverLabels(release: string, podLabels: Labels = {}): Record<string, string> {
  return { [NAME]: podLabels[NAME] ?? "openbao", [INSTANCE]: podLabels[INSTANCE] ?? release };
}

/** Pure: the NetworkPolicy. */
export function networkPolicyObject(place: PolicyPlace, directions: readonly Direction[]): RaftPolicyObject {
  return {
    apiVersion: "networking.k8s.io/v1",
    kind: "NetworkPolicy",
    metadata: metadata(place),
    spec: raftPolicySpec(place.release, directions, place.podLabels),
  };
}

/** Pure: the CiliumNetworkPolicy. */
export function ciliumPolicyObject(place: PolicyPlace, directions: readonly Direction[]): RaftPolicyObject {
  return {
    apiVersion: "cilium.io/v2",
    kind: "CiliumNetworkPolicy",
    metadata: metadata(place),
    spec: ciliumPolicySpec(place.release, directions, place.podLabels),
  };
}

/** The chart's snapshot agent also has the server's labels. A policy that selects it would cut it off from S3. */
const NO_AGENT = { matchExpressions: [{ key: "component", operator: "NotIn", values: ["snapshot-agent"] }] };

/** Pure: the policy's spec. Its labels also select the probe pods. */
export function raftPolicySpec(release: string, directions: readonly Direction[], podLabels?: Labels) {
  const server = { matchLabels: serverLabels(release, podLabels) };
  return {
    podSelector: { ...server, ...NO_AGENT },
    policyTypes: [...directions],
    ...(directions.includes("Ingress") && { ingress: [{ from: [{ podSelector: server }], ports: PORTS }] }),
    ...(directions.includes("Egress") && { egress: [{ to: [{ podSelector: server }], ports: PORTS }] }),
  };
}

/** Pure: the policy's spec. Cilium wants ports as text; its selectors only match pods in the policy's namespace. */
export function ciliumPolicySpec(release: string, directions: readonly Direction[], podLabels?: Labels) {
  const server = { matchLabels: serverLabels(release, podLabels) };
  const toPorts = [{ ports: RAFT_PORTS.map((port) => ({ port: String(port), protocol: "TCP" })) }];
  return {
    endpointSelector: { ...server, ...NO_AGENT },
    ...(directions.includes("Ingress") && { ingress: [{ fromEndpoints: [server], toPorts }] }),
    ...(directions.includes("Egress") && { egress: [{ toEndpoints: [server], toPorts }] }),
  };
}

function metadata({ namespace }: PolicyPlace): RaftPolicyObject["metadata"] {
  return {
    name: POLICY_NAME,
    namespace,
    labels: { ...OUR_LABELS },
  };
}
