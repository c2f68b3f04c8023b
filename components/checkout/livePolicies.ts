import { isDeepStrictEqual } from "node:util";
import type { KubeReader } from "../cluster/kubeClient.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { labelsAt } from "../cluster/fields.ts";
import { statefulSetsPath } from "../cluster/paths.ts";
import {
  ciliumPolicyObject,
  type Direction,
  formOf,
  networkPolicyObject,
  POLICY_NAME,
  type PolicyTarget,
  type RaftPolicyObject,
} from "../cluster/raftPolicyObjects.ts";
import { refusal } from "../run/landRefusal.ts";
import { pulumi as pulumiCommand } from "../config/commands.ts";

type Policy = KubeObject & { spec?: { policyTypes?: readonly string[]; ingress?: object; egress?: object } };

/**
 * Returns the network policies that stage network has created in the cluster, in the form in which they are
 * committed to Git. The list is empty if the cluster needed no policy.
 * @throws LandRefusal if somebody has changed such a policy, because applying Git would undo that change.
 */
export async function livePolicies(
  kube: KubeReader,
  { namespace, release }: PolicyTarget,
): Promise<RaftPolicyObject[]> {
  const set = await kube.find<KubeObject>(`${statefulSetsPath(namespace)}/${release}`);
  const podLabels = labelsAt(set, "spec", "template", "metadata", "labels");
  const place = { namespace, release, podLabels };
  const at = (group: string, plural: string): string =>
    `/apis/${group}/namespaces/${encodeURIComponent(namespace)}/${plural}/${POLICY_NAME}`;
  const [own, cilium] = await Promise.all([
    kube.find<Policy>(at("networking.k8s.io/v1", "networkpolicies")),
    kube.find<Policy>(at("cilium.io/v2", "ciliumnetworkpolicies")),
  ]);
  return [
    ...requireUnchanged(own, (spec) =>
      networkPolicyObject({ ...place, ...formOf(spec) }, (spec.policyTypes ?? []) as Direction[]),
    ),
    ...requireUnchanged(cilium, (spec) =>
      ciliumPolicyObject({ ...place, ...formOf(spec) }, directionsOf(spec)),
    ),
  ];
}

function requireUnchanged(
  live: Policy | undefined,
  buildExpected: (spec: NonNullable<Policy["spec"]>) => RaftPolicyObject,
): RaftPolicyObject[] {
  if (live === undefined) return [];
  const wanted = buildExpected(live.spec ?? {});
  if (isDeepStrictEqual(live.spec, wanted.spec)) return [wanted];
  throw refusal(
    `${wanted.kind} ${wanted.metadata.namespace}/${POLICY_NAME}`,
    "somebody has changed its rules in the cluster, and stage land would undo that with the next merge",
    "Put your rules into a policy of another name, and have Pulumi restore this one",
    ["To restore the policy:", pulumiCommand("up", "--refresh")],
  );
}

function directionsOf(spec: NonNullable<Policy["spec"]>): Direction[] {
  return [
    ...(spec.ingress === undefined ? [] : ["Ingress" as const]),
    ...(spec.egress === undefined ? [] : ["Egress" as const]),
  ];
}
