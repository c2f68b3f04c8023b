import { isDeepStrictEqual } from "node:util";
import { valueOr } from "../gate/read/observed";
import type { PolicyView } from "../gate/read/readPolicies";
import { type Direction, POLICY_NAME, serverLabels } from "../cluster/raftPolicyObjects";
import type { ClusterState } from "../gate/read/clusterState";

/** Directions that policies other than ours restrict, apart for the two kinds: each is opened in its own. */
export interface RestrictedDirections {
  readonly kubernetes: readonly Direction[];
  /** By CiliumNetworkPolicies and CiliumClusterwideNetworkPolicies; none without Cilium. */
  readonly cilium: readonly Direction[];
}

/** The directions in which policies other than ours restrict the server's pods. */
export function restrictedDirections(snapshot: ClusterState): RestrictedDirections {
  return {
    kubernetes: isolatedBy(valueOr(snapshot.policies, [])),
    cilium: isolatedBy(valueOr(snapshot.ciliumPolicies, undefined) ?? []),
  };
}

/** Given to the policies only where they are not the usual ones: the stacks of others would show a change. */
export function unusualLabels(
  { statefulSet }: ClusterState,
  release: string,
): { readonly podLabels?: Readonly<Record<string, string>> } {
  const own = serverLabels(release, valueOr(statefulSet, undefined)?.podLabels);
  return isDeepStrictEqual(own, serverLabels(release)) ? {} : { podLabels: own };
}

function isolatedBy(policies: readonly PolicyView[]): Direction[] {
  const others = policies.filter((policy) => policy.name !== POLICY_NAME);
  const isolated = new Set(others.flatMap((policy) => policy.isolates));
  return [
    ...(isolated.has("ingress") ? ["Ingress" as const] : []),
    ...(isolated.has("egress") ? ["Egress" as const] : []),
  ];
}
