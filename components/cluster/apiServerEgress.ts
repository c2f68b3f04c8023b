// What a network policy must allow so that a server reaches the Kubernetes API server and DNS.
import { kubectl } from "../config/commands.ts";
import { snippetOf, type RemedyPart } from "../config/remedy.ts";
import { at, listAt, numberAt, textsAt } from "./fields.ts";
import type { KubeReader } from "./kubeClient.ts";
import type { KubeObject } from "./kubeObject.ts";
import type { Policy } from "./networkPolicies.ts";
import { POLICY_NAME } from "./raftPolicyObjects.ts";
import { clean } from "../text/text.ts";

export type Destination = "the API server" | "DNS";

/** Where the API server listens. Policies see this, because they apply after the Service's address was translated. */
export interface ApiEndpoints {
  readonly apiPort?: number | undefined;
  readonly apiAddresses?: readonly string[];
}

/** The result has no port and no address if they cannot be read, because the permission is optional. */
export async function readApiEndpoints(kube: KubeReader): Promise<ApiEndpoints> {
  const path = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices/kubernetes";
  const slice = await kube.find<KubeObject>(path).catch(() => undefined);
  return {
    apiPort: numberAt(slice, "ports", 0, "port"),
    apiAddresses: listAt(slice, "endpoints").flatMap((one) => textsAt(one, "addresses")),
  };
}

/**
 * Returns the rules that the user has to add. They name ports and no addresses, because addresses change, and
 * because Cilium does not match an ipBlock against a node.
 * @param restricting the user's policies that restrict the server's egress
 */
export function allowEgress(
  destinations: readonly Destination[],
  restricting: readonly Policy[],
  apiPort: number | undefined,
): RemedyPart[] {
  const [first] = restricting;
  if (first === undefined)
    return [
      `No NetworkPolicy or Cilium policy of yours restricts the server's egress. Allow it to reach ${destinations.join(" and ")} in your firewall, service mesh or other policies.`,
    ];
  const isCilium = first.kind !== "NetworkPolicy";
  const port = (number: number, protocol = "TCP") =>
    `{ port: ${isCilium ? `"${number}"` : number}, protocol: ${protocol} }`;
  const rule = (ports: string[]) =>
    isCilium ? `- toPorts: [{ ports: [${ports.join(", ")}] }]` : `- ports: [${ports.join(", ")}]`;
  const rules = {
    "the API server": isCilium
      ? "- toEntities: [kube-apiserver]"
      : rule((apiPort === undefined ? [443, 6443] : [apiPort]).map((one) => port(one))),
    DNS: rule([port(53, "UDP"), port(53)]),
  };
  return [
    `Add this to spec.egress of ${first.kind} ${clean(first.name)}, or of another policy of yours that selects the server's pods:`,
    snippetOf(destinations.map((one) => rules[one]).join("\n")),
    ...(isCilium ? ["A rule in egressDeny overrides this, so it must not cover these connections."] : []),
    ...(isCilium || !destinations.includes("the API server")
      ? []
      : [
          'A policy sees the addresses and the port behind the Service "kubernetes", not those of the Service. If you limit the rule with an ipBlock, cover all addresses that this shows:',
          kubectl(["get", "endpointslice", "kubernetes"], { namespace: "default" }),
        ]),
  ];
}

/** The advice for a user who would rather delete a policy than extend it, once this program's policy exists. */
export function deleteBoth(ours: readonly Policy[]): RemedyPart[] {
  const isolating = ours.filter(({ specs }) => at(specs, 0, "enableDefaultDeny") === undefined);
  if (isolating.length === 0) return [];
  return [
    `If you delete your policies instead, delete ${POLICY_NAME}, too, because it would then restrict the server alone:`,
    ...isolating.map(({ kind }) => kubectl(["delete", kind.toLowerCase(), POLICY_NAME])),
  ];
}
