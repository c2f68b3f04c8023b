// Gives the probe pods the network access of the server, for as long as they exist.
import type { V1StatefulSet } from "@kubernetes/client-node";
import { labelsAt } from "../../cluster/fields.ts";
import { KubeError } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import {
  isolates,
  listPolicies,
  policiesPath,
  PROBE_LABEL,
  serverIdentities,
  templateIdentity,
  type Direction,
  type Policy,
} from "../../cluster/networkPolicies.ts";
import { POLICY_NAME } from "../../cluster/raftPolicyObjects.ts";
import {
  planCanaries,
  probeIdentity,
  probePolicies,
  probePolicyObject,
  restrictsAll,
  testedServers,
} from "../../jobs/probePolicies.ts";
import { isAmbient } from "../../jobs/serviceMesh.ts";
import type { StepContext } from "../../run/step.ts";
import { until } from "../../run/until.ts";

/** What the network policies mean for the probe. */
export interface ProbeAccess {
  /** The temporary policies that the probe pods need. */
  readonly added: readonly Policy[];
  /** The directions in which the probes wait until the policies are in force. */
  readonly awaited: readonly Direction[];
  /** True if the servers are in Istio's ambient mode. */
  readonly isAmbient: boolean;
  /** False if the probes' results for DNS and the API server do not hold for the first server. */
  readonly testsEgress: boolean;
  /** False if a policy for the first server alone may keep the probes from connecting to it. */
  readonly reachesServer: boolean;
  /** The user's policies that restrict the first server's egress. */
  readonly restricting: readonly Policy[];
  /** The policies named openbao-raft. */
  readonly ours: readonly Policy[];
}

const KINDS = ["NetworkPolicy", "CiliumNetworkPolicy", "CiliumClusterwideNetworkPolicy"] as const;

export async function readProbeAccess(
  { kube, input }: StepContext,
  set: V1StatefulSet,
): Promise<ProbeAccess> {
  const [space, ...lists] = await Promise.all([
    kube.find<KubeObject>(`/api/v1/namespaces/${input.namespace}`).catch(ignoreForbidden),
    ...KINDS.map((kind) => listPolicies(kube, kind, input.namespace).catch(ignoreForbidden)),
  ]);
  const policies = lists.flatMap((list) => list ?? []);
  const template = templateIdentity(set, input.namespace, labelsAt(space, "metadata", "labels"));
  const servers = serverIdentities({ ...template, name: input.release }, input.replicas);
  const probe = probeIdentity(template);
  const own = policies.filter(({ name }) => name !== POLICY_NAME);
  const canaries = planCanaries(policies, servers[0]);
  return {
    added: [...probePolicies(policies, servers, probe), ...canaries.added],
    awaited: canaries.awaited,
    isAmbient: isAmbient(servers[0]),
    // The probes are on the pod network, where policies apply that a server on the host network is exempt from.
    testsEgress:
      set.spec?.template.spec?.hostNetwork === true
        ? !policies.some((one) => [probe, ...servers].some((pod) => isolates(one, pod, "egress")))
        : testedServers(policies, servers, probe).includes(servers[0]),
    reachesServer: (["ingress", "egress"] as const).every(
      (direction) =>
        restrictsAll(own, servers, direction) || !own.some((one) => isolates(one, servers[0], direction)),
    ),
    restricting: own.filter((one) => isolates(one, servers[0], "egress")),
    ours: policies.filter(({ name }) => name === POLICY_NAME),
  };
}

/** The gate's checks stop a user who may not read the policies, unless that user has waived them. */
function ignoreForbidden(error: unknown): undefined {
  if (error instanceof KubeError && error.status === 403) return undefined;
  throw error;
}

/** Creates the temporary policies, once Kubernetes has deleted those of an earlier probe. */
export async function addProbePolicies(
  { kube, input }: StepContext,
  added: readonly Policy[],
  owner: { name: string; uid: string },
): Promise<void> {
  const paths = added.map(({ kind }) => policiesPath(kind, input.namespace));
  for (const path of new Set(paths))
    await until("the policies of an earlier probe to be gone", input.podTimeoutSeconds, async () => {
      const left = await kube.list(path, { labelSelector: PROBE_LABEL });
      return left.length === 0 ? { value: true } : { seen: `${left.length} left` };
    });
  for (const [index, policy] of added.entries())
    await kube.create<KubeObject>(paths[index]!, probePolicyObject(policy, index, owner));
}
