import {
  fail,
  failIfAny,
  notApplicable,
  pass,
  judgeObserved,
  judgeExisting,
  shortList,
  unclear,
  unread,
  type Check,
  type Judgement,
} from "../check.ts";
import { fittingNodes, countTopologyDomains } from "../../../cluster/nodeFit.ts";
import { isDataMigrated, isPastStage } from "../../derived/progress.ts";
import { POLICY_NAME, serverLabels } from "../../../cluster/raftPolicyObjects.ts";
import { withFollowersDue } from "../shared/withFollowersDue.ts";
import { openRaftPorts, policiesOf } from "../../derived/raftPorts.ts";
import type { PolicyView } from "../../read/raft/readPolicies.ts";
import { valueOr } from "../../read/observed.ts";
import { FOLLOWER_NODES_CHECK } from "../../../run/stepInput.ts";
import type { UnplacedFollower } from "../../../server/successor/followerPlaces.ts";
import { amount } from "../../../text/text.ts";
import { kubectl, pulumi } from "../../../config/commands.ts";
import { waive } from "../../waivers.ts";
import { runStage, stayWithOneNode } from "../shared/remedyParts.ts";
import { ACTIVE_LABEL, activeService, headlessService } from "../../../chart/objects.ts";
import { keepRest, VALUES } from "../../../chart/values.ts";
import { isServerExposed } from "../../derived/exposedServer.ts";

const LET_POOL_GROW =
  "Make sure that the limits of the node pool allow the new nodes. A follower that gets no node within podTimeoutSeconds is removed again, and OpenBao stays available.";

/**
 * Checks that the cluster has enough nodes for the servers, and that network policies and Services let the
 * servers and their clients connect.
 */
export const networkChecks: readonly Check[] = [
  // See openbao-helm values.yaml server.affinity; kleidia migration script.
  {
    id: FOLLOWER_NODES_CHECK,
    stage: "every",
    hazard: {
      ids: ["I42"],
      loss: "a follower's pod stays Pending, and a cluster of two voters cannot survive the loss of either",
    },
    severity: "block",
    waivable: true,
    examines:
      "the nodes that are ready, schedulable, and match the pods' tolerations and selectors, and what the anti-affinity and the topology spread constraints allow beside the other pods of the namespace. With Karpenter or the Cluster Autoscaler, too few nodes are only a warning",
    judge: withFollowersDue(({ statefulSet, nodes, unplacedFollower, nodeAutoscaler }, config) => {
      const expected = `a node for each of ${amount(config.replicas, "server")}`;
      return judgeExisting(statefulSet, "the StatefulSet", expected, (set) =>
        judgeObserved(nodes, expected, (all) => {
          const fitting = fittingNodes(set, all);
          const hosts = new Set(fitting.map((node) => node.hostname)).size;
          const requiresSpread = set.spreadKeys.length > 0;
          const found = `${hosts} of ${all.length} nodes can run a server${requiresSpread ? "" : " (no required anti-affinity)"}`;
          // With required anti-affinity, each zone can run only one server. New nodes may not bring new zones.
          const scarceKey = set.spreadKeys
            .map((key) => countTopologyDomains(key, fitting))
            .find(({ key, places }) => key !== "kubernetes.io/hostname" && places < config.replicas);
          const autoscaler =
            hosts > 0 && scarceKey === undefined ? valueOr(nodeAutoscaler, undefined) : undefined;
          const tooFew = (why: string): Judgement =>
            autoscaler === undefined
              ? fail(why, expected)
              : {
                  ...fail(`${why}, but ${autoscaler} may add nodes`, expected, LET_POOL_GROW),
                  isOnlyWarning: true,
                };
          if (hosts < (requiresSpread ? config.replicas : 1)) return tooFew(found);
          if (scarceKey === undefined) {
            const unplaced = valueOr(unplacedFollower, undefined);
            if (unplaced !== undefined && unplaced.ordinal < config.replicas)
              return tooFew(describeUnplaced(unplaced, config.release));
            // A waiver of a passing check is an error. This waiver also turns off the followers' test pods, so the
            // check fails while it is set.
            return config.replicas > 1 && config.waivers.some(({ check }) => check === FOLLOWER_NODES_CHECK)
              ? fail(`${found}, but no test pod will show that they have room`, expected)
              : pass(found, expected);
          }
          const { key, places, unlabelled } = scarceKey;
          const foundWithTopology = `${found}, with ${amount(places, "value")} of ${key} (required anti-affinity)`;
          return unlabelled.length > 0
            ? unclear(`${foundWithTopology}; without that label: ${shortList(unlabelled)}`, expected)
            : fail(foundWithTopology, expected);
        }),
      );
    }),
    remedy: (config, now) => [
      `Add, uncordon or label nodes, or change ${VALUES.nodeSelector}, ${VALUES.tolerations}, ${VALUES.affinity} or ${VALUES.topologySpreadConstraints} in the Helm values.`,
      keepRest(VALUES.nodeSelector, VALUES.tolerations, VALUES.affinity, VALUES.topologySpreadConstraints),
      ...(config.replicas > 1 ? stayWithOneNode() : []),
      "The Cluster Autoscaler is recognised only if you may read the ConfigMap kube-system/cluster-autoscaler-status, which the documented Roles do not allow. If your node pool can add the missing nodes, waive this check. A follower that gets no node is removed again:",
      waive(FOLLOWER_NODES_CHECK, "The node pool grows on demand", config, now),
    ],
  },
  // See openbao-helm values.yaml server.affinity.
  {
    id: "servers-apart",
    stage: "every",
    hazard: {
      ids: ["I42", "F43"],
      loss: "if a node with most of the servers fails, Raft loses its quorum and OpenBao is unavailable",
    },
    severity: "warn",
    waivable: true,
    followersOnly: true,
    examines:
      "pod anti-affinity and topology spread constraints of the StatefulSet, and the nodes that can run its pods",
    judge: withFollowersDue(({ statefulSet, nodes }, { replicas }) => {
      const expected = `a different node for each of the ${replicas} servers`;
      return judgeExisting(statefulSet, "the StatefulSet", expected, (set) => {
        if (set.spreadKeys.length > 0) return pass("required anti-affinity", expected);
        return judgeObserved(nodes, expected, (all) => {
          const fitting = fittingNodes(set, all).map(({ name }) => name);
          if (fitting.length === 0) return notApplicable("no node can run a server");
          if (fitting.length === 1)
            return fail(`all ${replicas} servers would run on the same node, ${fitting[0]}`, expected);
          if (fitting.length < replicas)
            return fail(
              `some servers would run on the same node: only ${shortList(fitting)} can run them`,
              expected,
            );
          return set.prefersSpread
            ? pass("the scheduler prefers different nodes", expected)
            : fail("the servers may run on the same node, because the pods have no anti-affinity", expected);
        });
      });
    }),
    remedy: (config, now) => [
      `Make sure that ${VALUES.affinity}, ${VALUES.nodeSelector} and ${VALUES.tolerations} allow ${config.replicas} nodes. A value in ${VALUES.affinity} replaces the chart's anti-affinity, so add a podAntiAffinity rule for kubernetes.io/hostname to it.`,
      keepRest(VALUES.nodeSelector, VALUES.tolerations, VALUES.affinity),
      ...stayWithOneNode(),
      "To accept that servers share a node, waive this check:",
      waive("servers-apart", "The servers may share a node", config, now),
    ],
  },
  // See devantler-tech/platform#1985; openbao/openbao#2274.
  {
    id: "raft-ports",
    stage: "every",
    hazard: {
      ids: ["H4", "I31", "F44", "F45", "F46"],
      loss: "followers cannot join: they need port 8200 for the join request, and port 8201 for Raft replication",
    },
    severity: "block",
    waivable: false,
    followersOnly: true,
    examines:
      "whether the NetworkPolicies and CiliumNetworkPolicies that select the server's pods allow ports 8200 and 8201 in both directions",
    judge: (state, { stage }) => {
      const expected = "ports 8200 and 8201 open between the server pods, for ingress and egress";
      const ports = openRaftPorts(state);
      if (!ports.known) {
        const part = state.policies.known ? state.ciliumPolicies : state.policies;
        return unread(part.known ? "the policies are not known" : part.why, expected);
      }
      if (ports.open) return pass("open", expected);
      // Closed ports are expected before the cutover: stage network adds the policy and tests the connection.
      if (!isDataMigrated(state) || stage === "network")
        return notApplicable("stage network opens the ports");
      return fail(`closed: ${ports.closed.join(", ")}`, expected);
    },
    remedy: (config) => [
      `Put the policy ${POLICY_NAME} back. After stage land it comes from your own manifests. Before that, stage network creates it again:`,
      pulumi("refresh"),
      ...runStage(config, "network"),
    ],
  },
  // See kubernetes.io, Network Policies: a pod that any policy selects is isolated.
  {
    id: "raft-policy-alone",
    stage: "every",
    hazard: {
      ids: ["F104"],
      loss: "no client can reach OpenBao, because the policy only allows traffic between the servers",
    },
    severity: "block",
    waivable: true,
    examines: "the policies named openbao-raft, and the other policies that select the server's pods",
    judge: ({ policies, ciliumPolicies }) => {
      const expected = `the policy ${POLICY_NAME} only together with a policy of your own that allows the clients`;
      return judgeObserved(policies, expected, (own) =>
        judgeObserved(ciliumPolicies, expected, (cilium) =>
          failIfAny(findLeftoverPolicies([...own, ...(cilium ?? [])]), "no client is locked out", expected),
        ),
      );
    },
    remedy: (_config, _now, state) => [
      `If the policy ${POLICY_NAME} is your own, rename it. Otherwise delete it, and remove it from Git:`,
      ...(state === undefined ? [{ kind: "NetworkPolicy", name: POLICY_NAME }] : policiesOf(state))
        .filter(({ name }) => name === POLICY_NAME)
        .map(({ kind }) => kubectl(["delete", kind.toLowerCase(), POLICY_NAME])),
    ],
  },
  // See openbao-helm _helpers.tpl, openbao.name.
  {
    id: "policy-labels",
    stage: "network",
    hazard: {
      ids: ["F46"],
      loss: "the policy that opens Raft's ports selects no server, so the ports stay closed",
    },
    severity: "block",
    waivable: false,
    followersOnly: true,
    examines: "the labels of the server's pods, if policies block port 8200 or 8201 between them",
    judge: (state, { release }) => {
      const labels = Object.keys(serverLabels(release));
      const expected = `pods with the labels ${labels.join(" and ")}`;
      if (openRaftPorts(state).open) return notApplicable("no policy has to be added");
      return judgeExisting(state.statefulSet, "the StatefulSet", expected, ({ podLabels }) =>
        failIfAny(
          labels.filter((key) => podLabels[key] === undefined).map((key) => `no ${key}`),
          "all server pods have the labels",
          expected,
        ),
      );
    },
    remedy:
      "Use the official chart, which sets these labels. Or open the ports 8200 and 8201 between the pods with a policy of your own.",
  },
  // See devantler-tech/platform#1985 (allow-openbao).
  {
    id: "cilium-isolates",
    stage: "network",
    hazard: {
      ids: ["H4", "F46"],
      loss: "an existing policy named openbao-raft is mistaken for this program's policy, although it does not open Raft's ports",
    },
    severity: "block",
    waivable: true,
    followersOnly: true,
    examines: "CiliumNetworkPolicies that isolate the server's pods, and the one that stage network adds",
    judge: (state) => {
      const expected = "Cilium policies that let server pods reach each other on 8200 and 8201";
      return judgeObserved(state.ciliumPolicies, expected, (policies) => {
        if (policies === undefined) return notApplicable("the cluster has no Cilium policies");
        const closed = openRaftPorts(state).closed.filter((one) => one.includes("Cilium"));
        if (closed.length === 0) return pass("open", expected);
        // Two objects of one kind cannot share a name, so stage network cannot add its policy next to an
        // existing policy of that name.
        return policies.some((policy) => policy.kind === "CiliumNetworkPolicy" && policy.name === POLICY_NAME)
          ? fail(`closed although CiliumNetworkPolicy ${POLICY_NAME} exists: ${shortList(closed)}`, expected)
          : pass(`stage network opens: ${shortList(closed)}`, expected);
      });
    },
    remedy: (config) => [
      `If the policy ${POLICY_NAME} is your own, rename it. Otherwise delete it, and let stage network create it again:`,
      kubectl(["delete", "ciliumnetworkpolicy", POLICY_NAME]),
      pulumi("refresh"),
      ...runStage(config, "network"),
    ],
  },
  // See kubernetes.io, Service: headless Services; openbao-helm templates/server-headless-service.yaml.
  {
    id: "headless-service",
    stage: "replicas",
    hazard: {
      ids: ["F49", "I15"],
      loss: "a follower's name does not resolve before it is ready, so it never joins",
    },
    severity: "block",
    waivable: false,
    followersOnly: true,
    examines: "the headless Service of the StatefulSet",
    judge: ({ services, statefulSet }) => {
      // The Service's ports do not matter, because a headless Service's DNS names resolve directly to the
      // pods.
      const expected = "a headless Service with publishNotReadyAddresses";
      return judgeExisting(statefulSet, "the StatefulSet", expected, (set) =>
        judgeObserved(services, expected, (all) => {
          const service = all.find((one) => one.name === set.serviceName);
          if (service === undefined) return fail(`no Service "${set.serviceName}"`, expected);
          const findings = [
            ...(service.headless ? [] : ["the Service has a cluster IP"]),
            ...(service.publishesNotReady ? [] : ["the Service does not publish pods that are not ready"]),
          ];
          return failIfAny(findings, set.serviceName, expected);
        }),
      );
    },
    remedy: ({ release }) =>
      `Use the chart's own headless Service, ${headlessService(release)}, without changes.`,
  },
  // See devantler-tech/platform#1999, devantler-tech/platform#2002.
  {
    id: "active-service",
    stage: "land",
    hazard: { ids: ["I9"], loss: "clients of the active Service reach no server, or reach a standby" },
    severity: "block",
    waivable: true,
    examines: "EndpointSlices of Service <release>-active",
    judge: (state, { release }) => {
      const expected = "exactly one pod behind the active Service";
      if (isServerExposed(state, { release }) && valueOr(state.activeEndpoints, undefined)?.exists === false)
        return notApplicable("the active Service is disabled, because it would be reachable from outside");
      if (!isPastStage(state, "replicas"))
        return notApplicable("the active Service is checked after stage replicas");
      return judgeObserved(state.activeEndpoints, expected, ({ pods }) =>
        pods.length === 1
          ? pass(pods[0]!, expected)
          : fail(`${pods.length} behind ${activeService(release)}`, expected),
      );
    },
    remedy: [
      `Check whether a webhook keeps OpenBao from changing the label ${ACTIVE_LABEL}, and whether the pods can reach the API server. This shows the label:`,
      kubectl(["get", "pods", "-L", ACTIVE_LABEL]),
    ],
  },
  {
    id: "host-network",
    stage: "every",
    hazard: {
      ids: ["H4"],
      loss: "network policies do not apply to pods on the host network, so a host firewall may block port 8201",
    },
    severity: "warn",
    waivable: true,
    followersOnly: true,
    examines: "hostNetwork of the StatefulSet's template",
    judge: withFollowersDue(({ statefulSet }) => {
      const expected = "pods on the pod network";
      return judgeExisting(statefulSet, "the StatefulSet", expected, (set) =>
        set.hostNetwork ? fail("hostNetwork: true", expected) : pass("pod network", expected),
      );
    }),
    remedy:
      "Open the TCP ports 8200 and 8201 between the nodes in the host firewall. On Talos, use a NetworkRuleConfig.",
  },
];

/**
 * Describes the network policies that this program added for Raft and that have become harmful. If the user's
 * own policies were removed, this program's policies are the only ones that still isolate the servers, and
 * they block all clients.
 */
function findLeftoverPolicies(policies: readonly PolicyView[]): string[] {
  const others = policies.filter(({ name }) => name !== POLICY_NAME);
  const isKubernetes = ({ kind }: PolicyView) => kind === "NetworkPolicy";
  return policies
    .filter(({ name }) => name === POLICY_NAME)
    .flatMap((ours) => {
      // While another policy of the same kind isolates the server, this program keeps its own policy and
      // adjusts it to the directions that are restricted.
      if (others.some((one) => isKubernetes(one) === isKubernetes(ours) && one.isolates.length > 0))
        return [];
      const alone = ours.isolates.filter(
        (direction) => !others.some((one) => one.isolates.includes(direction)),
      );
      return alone.length === 0
        ? []
        : [`${ours.kind} ${ours.name} is the only policy that restricts: ${alone.join(", ")}`];
    });
}

function describeUnplaced({ ordinal, reasons }: UnplacedFollower, release: string): string {
  const more = reasons.length > 4 ? `; and ${amount(reasons.length - 4, "more node")}` : "";
  return `${release}-${ordinal} would get no node: ${reasons.slice(0, 4).join("; ")}${more}`;
}
