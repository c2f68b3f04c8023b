import type { PolicyView } from "../read/raft/readPolicies.ts";
import { RAFT_PORTS } from "../../cluster/raftPolicyObjects.ts";
import type { ClusterState } from "../read/clusterState.ts";
import { valueOr } from "../read/observed.ts";

const PAIRS = (["ingress", "egress"] as const).flatMap((direction) =>
  RAFT_PORTS.map((port) => ({ direction, port })),
);

/**
 * Works out whether the network policies, taken together, allow ports 8200 and 8201 between the server pods.
 * This only reads the policies. Stage network also tests real connections.
 */
export function openRaftPorts(state: ClusterState): {
  readonly known: boolean;
  readonly open: boolean;
  readonly closed: readonly string[];
} {
  const { policies, ciliumPolicies } = state;
  if (!policies.known || !ciliumPolicies.known) return { known: false, open: false, closed: [] };
  // NetworkPolicies and Cilium policies are enforced separately, so a connection must be allowed by both
  // kinds.
  const closed = [...closedBy(policies.value), ...closedBy(ciliumPolicies.value ?? [])];
  return { known: true, open: closed.length === 0, closed };
}

function closedBy(policies: readonly PolicyView[]): string[] {
  return PAIRS.filter(({ direction, port }) => {
    const isIsolated = policies.some((policy) => policy.isolates.includes(direction));
    return isIsolated && !policies.some((policy) => policy.allows.includes(`${direction} ${port}`));
  }).map(({ direction, port }) => `${direction} ${port} (${policies[0]!.kind})`);
}

/** Returns the network policies of all kinds that could be read. */
export function policiesOf({ policies, ciliumPolicies }: ClusterState): PolicyView[] {
  return [...valueOr(policies, []), ...(valueOr(ciliumPolicies, undefined) ?? [])];
}
