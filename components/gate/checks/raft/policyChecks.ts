import { allowEgress, deleteBoth, type Destination } from "../../../cluster/apiServerEgress.ts";
import {
  denyRules,
  DIRECTIONS,
  isolates,
  type PodIdentity,
  type Policy,
} from "../../../cluster/networkPolicies.ts";
import { peerPorts, POLICY_NAME } from "../../../cluster/raftPolicyObjects.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import { restrictsAll, testedServers } from "../../../jobs/probePolicies.ts";
import { isAmbient } from "../../../jobs/serviceMesh.ts";
import { deniedPeerPorts, deniesEgress } from "./ciliumDenials.ts";
import { isPastOldServer, isPastStage } from "../../derived/progress.ts";
import { policiesOf } from "../../derived/raftPorts.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import { valueOr } from "../../read/observed.ts";
import { allowsPeer, type PolicySubjects } from "../../read/raft/readPolicies.ts";
import { allowsEgress, type Allowed } from "./serverEgress.ts";
import { waive } from "../../waivers.ts";
import { withFollowersDue } from "../shared/withFollowersDue.ts";
import {
  fail,
  judgeObserved,
  notApplicable,
  pass,
  shortList,
  unclear,
  type Check,
  type Judgement,
} from "../check.ts";

/**
 * Evaluates the network policies against the labels that each server will really have. These checks name a certain
 * cause in the first preview, and decide what the probe pods of stage network cannot test.
 */
export const policyChecks: readonly Check[] = [
  // See openbao serviceregistration/kubernetes, setInitialState.
  {
    id: "server-egress",
    stage: "every",
    hazard: {
      ids: ["I10", "F49"],
      loss: "on Raft, a server that cannot reach the API server hangs at its start, so the cutover's outage does not end. Without DNS, no follower joins",
    },
    severity: "block",
    waivable: true,
    examines:
      "whether the NetworkPolicies and Cilium policies that select each server allow its egress to the API server and, with followers, to DNS",
    judge: withRaftStartDue((state, config) => {
      const destinations = destinationsOf(config);
      const expected = `network policies that let every server reach ${destinations.join(" and ")}`;
      return withPolicies(expected, (policies, subjects) =>
        judgeEgress(policies, subjects, { destinations, expected, state, config }),
      )(state, config);
    }),
    remedy:
      "In a network policy of your own that selects the server's pods, allow egress to the port on which the API server listens, and to DNS. The finding prints the rules.",
  },
  // See docs.cilium.io, deny policies.
  {
    id: "cilium-deny",
    stage: "every",
    hazard: {
      ids: ["F44", "F46"],
      loss: "a Cilium deny rule overrides every allow rule, so a server on Raft hangs at its start, or no follower joins",
    },
    severity: "block",
    waivable: true,
    examines: "the peers and ports of the deny rules in the Cilium policies that select the server's pods",
    judge: withRaftStartDue((state, config) => {
      const expected = "no deny rule that matches Raft's traffic, DNS or the API server";
      return judgeObserved(state.ciliumPolicies, expected, (policies = []) =>
        judgeObserved(state.policySubjects, expected, (subjects) => {
          const found = policies.flatMap((policy) => describeDenials(policy, subjects, config));
          return found.length > 0 ? fail(shortList(found), expected) : notApplicable(`there is ${expected}`);
        }),
      );
    }),
    remedy: (config, now) => [
      "Exempt the server's pods from the deny rule, or take these connections out of it.",
      "By default, Cilium does not match a node by its address. If the rule names addresses, and the API server runs on your nodes, waive this check:",
      waive("cilium-deny", "The deny rule does not match these connections", config, now),
    ],
  },
  // See kubernetes.io, StatefulSets: Pod Name Label.
  {
    id: "policies-per-pod",
    stage: "every",
    hazard: {
      ids: ["F44", "F45", "F46"],
      loss: "no follower joins if a port is closed, and a follower that no policy selects is open to all traffic",
    },
    severity: "block",
    waivable: true,
    followersOnly: true,
    examines:
      "whether policies that select only some of the servers, for example by the pod's name, close port 8200 or 8201, or leave a follower unrestricted",
    judge: withFollowersDue((state, config) => {
      const expected = "policies for all servers, with ports 8200 and 8201 open between them";
      return withPolicies(expected, (policies, subjects) => {
        const closed = closedPerPod(policies, subjects);
        const found = closed.length > 0 ? closed : unrestrictedFollowers(policies, subjects);
        return found.length > 0
          ? fail(shortList(found), expected)
          : pass("no policy closes a port for single servers", expected);
      })(state, config);
    }),
    remedy: (config, now) => [
      "Let the policy select all servers, by the labels of the StatefulSet's selector. Stage network then opens the ports between them.",
      "If you know that the ports are open, and the followers need no such policy, waive this check:",
      waive("policies-per-pod", "The ports are open, and the followers need no policy", config, now),
    ],
  },
];

function destinationsOf({ replicas }: MigrationConfig): Destination[] {
  return replicas === 1 ? ["the API server"] : ["the API server", "DNS"];
}

/** Applies a check as long as the migration still has to start a server on Raft, except in the outage. */
function withRaftStartDue(judge: Check["judge"]): Check["judge"] {
  return (state, config) => {
    // A server that is on Raft already is restarted by the cutover, too.
    const isRestartDue = !isPastOldServer(state) && !isPastStage(state, "replicas");
    if (!isRestartDue && config.replicas === 1) return notApplicable("the server is past its cutover");
    return (isRestartDue ? judge : withFollowersDue(judge))(state, config);
  };
}

/** Gives `judge` the user's own policies. The policy openbao-raft only covers what they restrict already. */
function withPolicies(
  expected: string,
  judge: (policies: readonly Policy[], subjects: PolicySubjects) => Judgement,
): Check["judge"] {
  return (state) => {
    if (valueOr(state.statefulSet, undefined)?.hostNetwork === true)
      return notApplicable("network policies do not apply to pods on the host network");
    const own = policiesOf(state).filter(({ name }) => name !== POLICY_NAME);
    return judgeObserved(state.policies, expected, () =>
      judgeObserved(state.ciliumPolicies, expected, () =>
        judgeObserved(state.policySubjects, expected, (subjects) => judge(own, subjects)),
      ),
    );
  };
}

interface EgressQuestion {
  readonly destinations: readonly Destination[];
  readonly expected: string;
  readonly state: ClusterState;
  readonly config: MigrationConfig;
}

function judgeEgress(
  policies: readonly Policy[],
  subjects: PolicySubjects,
  { destinations, expected, state, config }: EgressQuestion,
): Judgement {
  const { servers, probe, apiPort } = subjects;
  const allows = (pod: PodIdentity, to: Destination): Allowed => {
    const allowed = allowsEgress(policies, pod, to, apiPort);
    // Check cilium-deny reports the deny rules that are known to match.
    const mayBeDenied = policies.some((policy) => deniesEgress(policy, pod, to, subjects) === "perhaps");
    return allowed === "yes" && mayBeDenied ? "perhaps" : allowed;
  };
  const tested = testedServers(policies, servers, probe);
  const answers = servers.flatMap((pod) => destinations.map((to) => ({ pod, to, allowed: allows(pod, to) })));
  const blocked = answers.filter(({ allowed }) => allowed === "no");
  const uncertain = answers.filter(({ allowed }) => allowed === "perhaps");
  const found = blocked.length > 0 ? blocked : uncertain.filter(({ pod }) => !tested.includes(pod));
  if (found.length === 0)
    return uncertain.length > 0
      ? notApplicable("stage network tests these connections")
      : pass("the policies allow it", expected);
  const lacking = destinations.filter((one) => found.some(({ to }) => to === one));
  const restricting = policies.filter((policy) =>
    found.some(({ pod }) => isolates(policy, pod, "egress") || denyRules(policy, pod, "egress").length > 0),
  );
  const port = apiPort === undefined ? "" : ` (port ${apiPort})`;
  const targets = lacking.map((to) => (to === "DNS" ? to : to + port)).join(" or ");
  const pods = shortList([...new Set(found.map(({ pod }) => pod.name))]);
  const remedy = [
    ...allowEgress(lacking, restricting, apiPort),
    ...deleteBoth(policiesOf(state).filter(({ name }) => name === POLICY_NAME)),
    "If you know that the server has this access, waive this check:",
    waive("server-egress", "The server has this access", config, state.takenAt),
  ];
  if (blocked.length > 0)
    return fail(
      `no rule lets ${pods} reach ${targets}. Egress is restricted by ${titles(restricting)}`,
      expected,
      remedy,
    );
  const why = `it is not certain that ${titles(restricting)} lets ${pods} reach ${targets}, and the probe pods cannot test it`;
  return unclear(why, expected, remedy);
}

/** Describes the Raft ports that are closed in a direction which the policy openbao-raft does not cover. */
function closedPerPod(policies: readonly Policy[], { servers }: PolicySubjects): string[] {
  const closed = DIRECTIONS.filter((one) => !restrictsAll(policies, servers, one)).flatMap((direction) =>
    servers.flatMap((pod) => {
      const restricting = policies.filter((policy) => isolates(policy, pod, direction));
      const peers = servers.filter(({ name }) => name !== pod.name);
      const ports = peerPorts(isAmbient(pod)).filter((port) =>
        peers.some((peer) => !policies.some((policy) => allowsPeer(policy, pod, direction, peer, port))),
      );
      return restricting.length === 0 || ports.length === 0
        ? []
        : [`${titles(restricting)} closes ${direction} ${ports.join(" and ")} of ${pod.name}`];
    }),
  );
  return [...new Set(closed)];
}

function describeDenials(policy: Policy, subjects: PolicySubjects, config: MigrationConfig): string[] {
  const ports = deniedPeerPorts(policy, subjects);
  const denied = [
    ...(ports.length > 0 ? [`port ${ports.join(" and ")} between the servers`] : []),
    ...destinationsOf(config).filter((to) =>
      subjects.servers.some((pod) => deniesEgress(policy, pod, to, subjects) === "yes"),
    ),
  ];
  return denied.map((what) => `${titles([policy])} has a deny rule for ${what}`);
}

function titles(policies: readonly Policy[]): string {
  return shortList(policies.map(({ kind, name }) => `${kind} ${name}`));
}

/** Describes the directions in which the first server is restricted, and a follower would not be. */
function unrestrictedFollowers(
  policies: readonly Policy[],
  { servers: [first, ...followers] }: PolicySubjects,
): string[] {
  return DIRECTIONS.flatMap((direction) => {
    const restricting = policies.filter((policy) => isolates(policy, first, direction));
    const open = followers.filter((pod) => !policies.some((policy) => isolates(policy, pod, direction)));
    const names = [...new Set(open.map(({ name }) => name))].join(" and ");
    return restricting.length === 0 || open.length === 0
      ? []
      : [`${titles(restricting)} restricts the ${direction} of ${first.name}, but not of ${names}`];
  });
}
