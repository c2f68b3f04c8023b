import { isDeepStrictEqual } from "node:util";
import { at, labelsAt, listAt } from "../cluster/fields.ts";
import { migrationHasBegun } from "../gate/derived/progress.ts";
import { isAmbient } from "../jobs/serviceMesh.ts";
import { specsFor } from "../cluster/networkPolicies.ts";
import { digest } from "../gate/approval/previewedState.ts";
import { policiesOf } from "../gate/derived/raftPorts.ts";
import { valueOr } from "../gate/read/observed.ts";
import type { PolicyView } from "../gate/read/raft/readPolicies.ts";
import {
  type Direction,
  formOf,
  POLICY_NAME,
  type PolicyForm,
  serverLabels,
} from "../cluster/raftPolicyObjects.ts";
import type { ClusterState } from "../gate/read/clusterState.ts";

/**
 * The directions (ingress, egress) in which the user's network policies restrict the server's pods.
 * Kubernetes and Cilium policies are listed separately, because the ports are opened with a policy of the
 * same kind.
 */
export interface RestrictedDirections {
  readonly kubernetes: readonly Direction[];
  /**
   * The directions that CiliumNetworkPolicies and CiliumClusterwideNetworkPolicies restrict. Empty without
   * Cilium.
   */
  readonly cilium: readonly Direction[];
}

/** Returns the directions in which policies other than this program's own restrict the server's pods. */
export function restrictedDirections(state: ClusterState): RestrictedDirections {
  return {
    kubernetes: isolatedBy(valueOr(state.policies, [])),
    cilium: isolatedBy(valueOr(state.ciliumPolicies, undefined) ?? []),
  };
}

export type PolicyForms = Readonly<Record<keyof RestrictedDirections, PolicyForm>>;

/** Returns the form in which each policy openbao-raft isolates no pod that the user's policies leave open. */
export function policyForms(state: ClusterState): PolicyForms {
  const subjects = valueOr(state.policySubjects, undefined);
  const formAmong = (policies: readonly PolicyView[], isOldCilium?: boolean): PolicyForm => {
    const live = formOf(policies.find(({ name }) => name === POLICY_NAME)?.specs[0]);
    // From the cutover on, Raft depends on the policy and Git may have it, so it stays as it is.
    const isFixed = migrationHasBegun(state) && policies.some(({ name }) => name === POLICY_NAME);
    if (isFixed || subjects === undefined) return live;
    const [server] = subjects.servers;
    const coversRelease = isDeepStrictEqual(
      isolatedBy(policies),
      isolatedBy(policies.filter(selectsWholeRelease)),
    );
    const serversOnly = !coversRelease && server.labels["component"] === "server";
    return {
      serversOnly,
      bothAgentLabels: !serversOnly,
      ambient: isAmbient(server),
      oldCilium: isOldCilium ?? live.oldCilium === true,
    };
  };
  // A field that is false is left out, because it would show as a change in existing stacks.
  const trim = (form: PolicyForm): PolicyForm =>
    Object.fromEntries(Object.entries(form).filter(([, is]) => is));
  return {
    kubernetes: trim(formAmong(valueOr(state.policies, []))),
    cilium: trim(formAmong(valueOr(state.ciliumPolicies, undefined) ?? [], subjects?.isOldCilium)),
  };
}

/** Returns true if the policy cannot tell the servers from other pods with their name and instance. */
function selectsWholeRelease({ specs }: PolicyView): boolean {
  return specs
    .map((spec) => at(spec, "podSelector") ?? at(spec, "endpointSelector"))
    .every(
      (selector) =>
        listAt(selector, "matchExpressions").length === 0 &&
        Object.keys(labelsAt(selector, "matchLabels")).every((key) => Object.hasOwn(serverLabels(""), key)),
    );
}

/**
 * Returns the labels of the server's pods only if they differ from the official chart's. Always passing them
 * to the policies would show a change in existing stacks.
 */
export function unusualLabels(
  { statefulSet }: ClusterState,
  release: string,
): Readonly<Record<string, string>> | undefined {
  const own = serverLabels(release, valueOr(statefulSet, undefined)?.podLabels);
  return isDeepStrictEqual(own, serverLabels(release)) ? undefined : own;
}

/**
 * Returns a digest of the user's policies that select a server. As part of the probe's input, it makes Pulumi repeat
 * the probe before the later stages if one of those policies has changed.
 */
export function policiesDigest(state: ClusterState): string | undefined {
  const servers = valueOr(state.policySubjects, undefined)?.servers ?? [];
  const own = policiesOf(state)
    .filter(
      (policy) => policy.name !== POLICY_NAME && servers.some((pod) => specsFor(policy, pod).length > 0),
    )
    .map(({ specs }) => specs);
  return own.length === 0 ? undefined : digest(own);
}

function isolatedBy(policies: readonly PolicyView[]): Direction[] {
  const others = policies.filter((policy) => policy.name !== POLICY_NAME);
  const isolated = new Set(others.flatMap((policy) => policy.isolates));
  return [
    ...(isolated.has("ingress") ? ["Ingress" as const] : []),
    ...(isolated.has("egress") ? ["Egress" as const] : []),
  ];
}
