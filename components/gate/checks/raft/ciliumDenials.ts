// Works out which of a server's connections the deny rules of a Cilium policy can match.
import { BlockList, isIPv6 } from "node:net";
import type { Destination } from "../../../cluster/apiServerEgress.ts";
import { at, listAt, textAt, textsAt } from "../../../cluster/fields.ts";
import { denyRules, DIRECTIONS, type PodIdentity, type Policy } from "../../../cluster/networkPolicies.ts";
import { peerPorts } from "../../../cluster/raftPolicyObjects.ts";
import { isAmbient } from "../../../jobs/serviceMesh.ts";
import {
  coversServerPort,
  hasAnyPeer,
  namesPeer,
  type PolicySubjects,
} from "../../read/raft/readPolicies.ts";
import {
  allOf,
  anyOf,
  coversApiPort,
  coversDnsPods,
  coversDnsPort,
  hasEntity,
  type Allowed,
} from "./serverEgress.ts";

/** Returns the ports that the policy denies between two servers. Cilium matches no pod by its address. */
export function deniedPeerPorts(policy: Policy, { servers }: PolicySubjects): number[] {
  const rules = servers.flatMap((pod) =>
    DIRECTIONS.flatMap((direction) =>
      denyRules(policy, pod, direction).filter((rule) =>
        servers.some((peer) => peer.name !== pod.name && namesPeer(policy, rule, direction, peer)),
      ),
    ),
  );
  return peerPorts(isAmbient(servers[0])).filter((port) =>
    rules.some((rule) => coversServerPort(policy, rule, port)),
  );
}

/** Says whether the policy denies a pod its egress to a destination. */
export function deniesEgress(
  policy: Policy,
  pod: PodIdentity,
  to: Destination,
  subjects: PolicySubjects,
): Allowed {
  const answers = denyRules(policy, pod, "egress").map((rule) =>
    to === "DNS"
      ? allOf([coversDnsPort(policy, rule), namesDns(policy, rule)])
      : allOf([
          coversApiPort(policy, rule, subjects.apiPort),
          namesApiServer(policy, rule, subjects.apiAddresses),
        ]),
  );
  return anyOf(answers);
}

/** The address that the documentation of Kubernetes gives to NodeLocal DNSCache. */
const NODE_LOCAL_DNS = "169.254.20.10";

function namesDns(policy: Policy, rule: unknown): Allowed {
  if (coversDnsPods(policy, rule) === "yes") return "yes";
  const mayNameDns =
    hasEntity(rule, "host") || namesOtherObjects(rule) || coversAddress(rule, NODE_LOCAL_DNS);
  return mayNameDns ? "perhaps" : "no";
}

/** To Cilium, the API server is a node if it runs in the cluster, and otherwise a part of the world. */
function namesApiServer(policy: Policy, rule: unknown, addresses: readonly string[] = []): Allowed {
  if (hasAnyPeer(policy, rule, "to") || hasEntity(rule, "all", "cluster", "kube-apiserver")) return "yes";
  if (addresses.some((address) => coversAddress(rule, address))) return "yes";
  const namesNodesOrWorld = hasEntity(rule, "host", "remote-node", "world", "world-ipv4", "world-ipv6");
  const mayCoverUnknownAddress = addresses.length === 0 && rangesOf(rule).length > 0;
  return namesNodesOrWorld || namesOtherObjects(rule) || mayCoverUnknownAddress ? "perhaps" : "no";
}

/** Returns true if the rule's peers are defined by objects that this program does not read. */
function namesOtherObjects(rule: unknown): boolean {
  return (
    ["toServices", "toGroups", "toNodes"].some((key) => listAt(rule, key).length > 0) ||
    rangesOf(rule).some((range) => at(range, "cidr") === undefined)
  );
}

function rangesOf(rule: unknown): unknown[] {
  return [...textsAt(rule, "toCIDR").map((cidr) => ({ cidr })), ...listAt(rule, "toCIDRSet")];
}

function coversAddress(rule: unknown, address: string): boolean {
  const family = isIPv6(address) ? "ipv6" : "ipv4";
  const contains = (cidr = ""): boolean => {
    const [network = "", length = family === "ipv6" ? "128" : "32"] = cidr.split("/");
    const list = new BlockList();
    try {
      list.addSubnet(network, Number(length), family);
    } catch {
      // The range belongs to the other address family, or is not valid.
      return false;
    }
    return list.check(address, family);
  };
  return rangesOf(rule).some(
    (range) => contains(textAt(range, "cidr")) && !textsAt(range, "except").some(contains),
  );
}
