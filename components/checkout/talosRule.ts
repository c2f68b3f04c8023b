import { RAFT_PORTS } from "../cluster/raftPolicyObjects.ts";

/** The name of the Talos firewall rule. A later run finds the rule by this name. */
export const RULE_NAME = "openbao-raft";

/** Talos' NetworkRuleConfig (v1alpha1). */
export interface NetworkRule {
  readonly apiVersion: "v1alpha1";
  readonly kind: "NetworkRuleConfig";
  readonly name: string;
  readonly portSelector: { readonly ports: readonly number[]; readonly protocol: "tcp" };
  readonly ingress: readonly { readonly subnet: string }[];
}

/**
 * Returns a Talos firewall rule that allows traffic between nodes on both Raft ports. If the CNI masquerades,
 * packets from pods reach Talos' ingress firewall with a node's address. Joining a Raft cluster needs port
 * 8200 as well as 8201 (hazard H4).
 */
export function networkRule(nodeSubnets: readonly string[]): NetworkRule {
  return {
    apiVersion: "v1alpha1",
    kind: "NetworkRuleConfig",
    name: RULE_NAME,
    portSelector: { ports: [...RAFT_PORTS], protocol: "tcp" },
    ingress: nodeSubnets.map((subnet) => ({ subnet })),
  };
}
