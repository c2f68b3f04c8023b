import { END_THE_HOOK } from "../../../server/podTrouble.ts";
import { ACCEPT_FOLLOWERS, failsStandby } from "../../../cluster/readinessProbe.ts";
import type { StatefulSetView } from "../../../cluster/readWorkload.ts";
import { own } from "../../../config/commands.ts";
import { PORT_TAKEN } from "../../../openbao/config/clusterAddress.ts";
import { usesProxy, routeBypassingProxy } from "../../../openbao/config/joinRoute.ts";
import { admitPeers, deniesPeer, describeDenial, POD_RANGE } from "../../../openbao/config/proxyProtocol.ts";
import { describeMixedTls, mixedTlsRemedy } from "../../diagnosis/listenerRemedies.ts";
import { podHost } from "../../../openbao/config/retryJoin.ts";
import { missingVotePaths, VOTE_PATHS } from "../../../openbao/raftVotes.ts";
import { clientServices, isUnprotected } from "../../availability/clientServices.ts";
import { protectClients } from "../../availability/protectClients.ts";
import { hasLeftOldStore, isDown, migrationHasBegun, hasLanded, server0 } from "../../derived/progress.ts";
import { userServiceValues } from "../../derived/servicePlan.ts";
import { valueOr } from "../../read/observed.ts";
import { withFollowersDue } from "../shared/withFollowersDue.ts";
import {
  fail,
  failIfAny,
  notApplicable,
  pass,
  judgeObserved,
  judgeExisting,
  shortList,
  type Check,
} from "../check.ts";
import { applyValues, restartServer, stayWithOneNode, writePolicy } from "../shared/remedyParts.ts";
import { headlessService } from "../../../chart/objects.ts";
import { keepRest, VALUES } from "../../../chart/values.ts";
import { isSource } from "../../../sources/sourceKinds.ts";

const KEEP_NO_PROXY = "Keep the names that it has. If it comes from a Secret, change it there.";

/**
 * Checks for settings that are harmless with one server, but keep a second server from joining or from
 * staying up. Most of them apply to every stage, so that the first preview reports them.
 */
export const followerChecks: readonly Check[] = [
  // See openbao/openbao#2274; kubernetes.io, Container Lifecycle Hooks: a hook that fails ends its container.
  {
    id: "start-scripts",
    stage: "every",
    hazard: {
      ids: ["I27", "F51", "I52"],
      loss: "a follower starts on an empty volume, where the script initialises a second, empty OpenBao, fails because its key file is missing, or never ends",
    },
    severity: "block",
    waivable: true,
    followersOnly: true,
    examines:
      "the postStart hook, sidecars and init containers of the server's pod, with the scripts that they mount",
    explains: ["hook-wait"],
    judge: withFollowersDue(({ followerStart }, config) => {
      const expected =
        "nothing in the pod that initialises a server, or unseals it with a file that only the first server has";
      return judgeObserved(followerStart, expected, ({ scripts, hooks }) => {
        const found = scripts.flatMap(({ what, initialises, ownKeyFile }) => {
          const actions = [
            ...(initialises ? ["initialises the server"] : []),
            ...(ownKeyFile === undefined
              ? []
              : [`unseals the server with ${ownKeyFile}, which exists only on the first server's volume`]),
          ];
          return actions.length === 0 ? [] : [`${what} ${actions.join(", and ")}`];
        });
        const waiting = hooks
          .filter((hook) => hook.waitsForUnseal)
          .map(
            ({ what }) => `${what} waits until the server is unsealed, so it never ends on a new follower`,
          );
        if (found.length > 0 || waiting.length === 0)
          return failIfAny(
            [...found, ...waiting],
            "no script initialises the server or needs such a file",
            expected,
          );
        return fail(shortList(waiting), "a postStart hook that also ends on a sealed server", [
          END_THE_HOOK,
          applyValues(config),
          ...stayWithOneNode(),
        ]);
      });
    }),
    remedy: (config) => [
      `Remove the initialisation from the script (${VALUES.postStart}, ${VALUES.extraContainers} or ${VALUES.extraInitContainers}), because the store is initialised already. Let the script read its key from the key Secret, mounted with ${VALUES.volumes} and ${VALUES.volumeMounts}. End it with "exit 0" after a few attempts, because a follower accepts no key before it has reached the leader.`,
      keepRest(VALUES.volumes, VALUES.volumeMounts),
      applyValues(config),
      ...stayWithOneNode(),
    ],
  },
  // See openbao-helm templates/server-statefulset.yaml; openbao command/server.go, where the variable
  // wins over cluster_addr.
  {
    id: "server-addresses",
    stage: "every",
    hazard: { ids: ["I15", "I31"], loss: "the servers cannot reach each other, so no follower joins" },
    severity: "block",
    waivable: true,
    followersOnly: true,
    examines:
      "the listeners' addresses, TLS and admitted peers in the server config, the ports of sidecars, and BAO_CLUSTER_ADDR of the server's container",
    judge: withFollowersDue((state, config) => {
      const { serverConfig, statefulSet } = state;
      const expected =
        "a listener that other pods can reach, and each pod's own name with port 8201 as its cluster address";
      const { unreachable: listener, mixedTls, admittedPeers } = valueOr(serverConfig, undefined) ?? {};
      if (mixedTls !== undefined)
        return fail(
          describeMixedTls(mixedTls),
          "TLS on both listeners or on neither",
          mixedTlsRemedy(mixedTls, state, config, restartServer(config, state)),
        );
      // The first server's address stands for the followers'. Step network-probe tests an address on each node.
      const [first] = valueOr(state.pods, []);
      if (first?.podIP !== undefined && deniesPeer(admittedPeers, first.podIP, first))
        return fail(
          describeDenial(`the pods' addresses, such as ${first.podIP}, from which followers join`),
          "a listener that admits the other servers",
          [
            admitPeers(POD_RANGE),
            applyValues(config),
            // The cutover restarts a server on the old storage before any follower joins.
            ...(isSource(server0(state)?.seal.storageType) ? [] : restartServer(config, state)),
            ...stayWithOneNode(),
          ],
        );
      const sidecar = valueOr(statefulSet, undefined)?.sidecarOnClusterPort;
      const isListener = listener?.endsWith(PORT_TAKEN) === true;
      if (isListener || sidecar !== undefined) {
        const remedy = [
          `Move that ${isListener ? "listener" : "sidecar"} to a free port, such as 8210, and let its clients use the new port.`,
          applyValues(config),
          // Until the cutover, nothing needs the port, and the cutover restarts the server.
          ...(hasLeftOldStore(state) ? restartServer(config, state) : []),
          ...stayWithOneNode(),
        ];
        return fail(
          isListener ? listener : `sidecar ${sidecar} declares port 8201, ${PORT_TAKEN}`,
          expected,
          remedy,
        );
      }
      if (listener !== undefined) {
        const remedy = [
          'In the server config, give the listener address = "[::]:8200" and cluster_address = "[::]:8201". Without IPv6, use 0.0.0.0 in place of [::].',
          applyValues(config),
          ...restartServer(config, state),
          ...stayWithOneNode(),
        ];
        return fail(listener, expected, remedy);
      }
      const address = valueOr(statefulSet, undefined)?.clusterAddress;
      if (address === undefined || isOwnName(address, config.release))
        return pass("the servers can reach each other", expected);
      const remedy = [
        `Remove ${VALUES.clusterAddr} from the Helm values, and BAO_CLUSTER_ADDR from ${VALUES.extraEnvironmentVars}.`,
        applyValues(config),
        ...stayWithOneNode(),
      ];
      return fail(`BAO_CLUSTER_ADDR is ${address}`, expected, remedy);
    }),
    remedy: `Let the listener use "[::]:8200" and "[::]:8201", and leave ${VALUES.clusterAddr} at the chart's default.`,
  },
  // See kubernetes.io, DNS for Services and Pods: Pod's DNS Policy.
  {
    id: "server-names",
    stage: "every",
    hazard: {
      ids: ["F49", "I31"],
      loss: "the servers cannot resolve each other's DNS names, so no follower joins",
    },
    severity: "block",
    waivable: true,
    followersOnly: true,
    examines: "hostNetwork, dnsPolicy, dnsConfig and hostAliases of the StatefulSet's template",
    explains: ["host-network"],
    judge: withFollowersDue(({ statefulSet }, config) => {
      const { release, namespace } = config;
      const expected = `pods that can resolve ${podHost(release, 0)} through the cluster's DNS`;
      return judgeExisting(statefulSet, "the StatefulSet", expected, (set) => {
        const fault = findDnsProblem(set, release, namespace);
        return fault === undefined
          ? pass("the pods use the cluster's DNS", expected)
          : fail(fault.found, expected, [fault.remedy, applyValues(config), ...stayWithOneNode()]);
      });
    }),
    remedy:
      "Keep the pods on the pod network with the cluster's DNS, or give them dnsPolicy: ClusterFirstWithHostNet.",
  },
  // See openbao vault/raft.go, getRaftChallenge.
  {
    id: "join-proxy",
    stage: "every",
    hazard: {
      ids: ["F49"],
      loss: "a follower sends its join request to the proxy, which cannot reach the leader",
    },
    severity: "block",
    waivable: true,
    followersOnly: true,
    examines:
      "whether HTTP_PROXY, HTTPS_PROXY and NO_PROXY of the server's container send requests for the names in retry_join to a proxy",
    judge: withFollowersDue(({ followerStart, serverConfig }, config) => {
      const expected = "no proxy, or a NO_PROXY that covers the servers' names";
      const first = podHost(config.release, 0);
      // If the pod's settings could not be read, check start-scripts reports the reason.
      const { proxy = {} } = valueOr(followerStart, undefined) ?? {};
      const written = valueOr(serverConfig, undefined)?.joins?.find((host) => host.startsWith(first));
      const host = written ?? first + (routeBypassingProxy(proxy, config).joinDomain ?? "");
      if (!usesProxy(proxy, host, config)) return pass(`${host} is reached directly`, expected);
      const remedy = [
        `Add ${host.slice(host.indexOf("."))} to NO_PROXY of the server (${VALUES.extraEnvironmentVars}). ${KEEP_NO_PROXY}`,
        applyValues(config),
      ];
      return fail(`the pods have a proxy, and NO_PROXY does not cover ${host}`, expected, remedy);
    }),
    remedy: ({ release }) =>
      `Add .${headlessService(release)} to NO_PROXY of the server (${VALUES.extraEnvironmentVars}). ${KEEP_NO_PROXY}`,
  },
  // See openbao.org/api-docs/system/health.
  {
    id: "standby-liveness",
    stage: "every",
    hazard: {
      ids: ["I8", "F42"],
      loss: "Kubernetes keeps restarting every standby server, because it fails the probe",
    },
    severity: "block",
    waivable: true,
    followersOnly: true,
    examines:
      "the paths and commands of the liveness and startup probes in the server's pod, with the scripts that they mount",
    explains: ["liveness-probe"],
    judge: withFollowersDue(({ followerStart }, config) => {
      const expected = "liveness and startup probes that a standby passes, or none";
      return judgeObserved(followerStart, expected, ({ leaderOnlyProbes: probes }) => {
        if (probes.length === 0) return pass("no probe is known to fail on a standby", expected);
        const found = probes.map(
          ({ what, path }) => `${what} asks ${path}, which a standby answers with 429`,
        );
        const places = new Set(probes.map(({ place }) => place));
        return fail(shortList(found), expected, [
          `Change ${[...places].join(", and ")}. ${ACCEPT_FOLLOWERS}`,
          applyValues(config),
        ]);
      });
    }),
    remedy: (config) => [
      `Change ${VALUES.livenessPath}, or the probe that the finding names. ${ACCEPT_FOLLOWERS}`,
      applyValues(config),
    ],
  },
  // See plantonhq/planton#473.
  {
    id: "ordered-ready-probe",
    stage: "every",
    hazard: {
      ids: ["I5", "I8"],
      loss: "the first follower is never Ready, and an ordered StatefulSet does not start the second",
    },
    severity: "block",
    waivable: true,
    followersOnly: true,
    examines: "pod management policy and readiness probe of the StatefulSet",
    judge: withFollowersDue(({ statefulSet }) => {
      const expected = "a readiness probe that an unsealed standby passes, or podManagementPolicy Parallel";
      const { podManagementPolicy, readinessPath } = valueOr(statefulSet, undefined) ?? {};
      // The verdict is not "pass", because the config is rejected if it waives a check that passes, and users
      // of the chart's default probe may have waived this check.
      if (podManagementPolicy === "Parallel" || !failsStandby(readinessPath))
        return notApplicable("no pod waits for a standby that is never Ready");
      return fail(`${podManagementPolicy}, and ${readinessPath}, which a standby answers with 429`, expected);
    }),
    remedy: (config) => [`Add standbyok=true to the query of ${VALUES.readinessPath}.`, applyValues(config)],
  },
  // See openbao.org/api-docs/system/health; openbao-helm templates/server-service.yaml.
  {
    id: "sealed-traffic",
    stage: "every",
    hazard: {
      ids: ["I7"],
      loss: "after a pod has restarted, its share of the requests fails until somebody unseals it, although the other servers could answer them",
    },
    severity: "warn",
    waivable: true,
    followersOnly: true,
    examines:
      "the server's readiness probe, and whether your Helm values set publishNotReadyAddresses to true for a Service",
    judge: (state, config) => {
      const expected = "Services that send clients only to unsealed servers";
      if (isDown(state)) return notApplicable("the cutover is under way");
      if (hasLanded(state)) return notApplicable("the status command reports this after stage land");
      const [set, all] = [valueOr(state.statefulSet, undefined), clientServices(state, config.release)];
      if (set === undefined || all === undefined)
        return notApplicable("the Services or the pods are not known");
      // Stage replicas sets the values that the user has not set.
      const kept = userServiceValues(state).filter((value) => all.some((one) => one.publishedBy === value));
      const services = all
        .map((one) => ({ ...one, publishedBy: kept.find((value) => value === one.publishedBy) }))
        .filter(isUnprotected);
      if (services.length === 0)
        return pass("neither the probe nor your values let a sealed server in", expected);
      const causes = [
        ...(services.some((one) => one.trustsWeakProbe) ? [describeWeakProbe(set)] : []),
        ...kept.map((value) => `your Helm values set ${value} to true`),
      ];
      const remedy = migrationHasBegun(state)
        ? [
            "Leave the Helm values as they are until stage land has passed. This command then prints the change:",
            own("status"),
          ]
        : protectClients(services, state, config, false);
      return fail(
        `clients will get HTTP 503 from a sealed server, because ${causes.join(", and ")}`,
        expected,
        remedy,
      );
    },
    remedy: `Set ${VALUES.readinessPath} to "/v1/sys/health?standbyok=true", and ${VALUES.servicePublishesNotReady} and ${VALUES.uiPublishesNotReady} to false. Before that, let every unsealer address each pod. The finding prints the change for your release.`,
  },
  // See openbao physical/raft/raft_autopilot_promoter.go.
  {
    id: "vote-rights",
    stage: "replicas",
    hazard: {
      ids: ["F27", "F42"],
      loss: "OpenBao makes a follower a voter ten seconds after it joins, and the program cannot delay that. If the follower then fails, the cluster has no leader",
    },
    severity: "warn",
    waivable: true,
    followersOnly: true,
    examines:
      "the capabilities of the program's token on the paths that keep a follower from becoming a voter too early",
    judge: ({ token }) => {
      const expected = `a token with "update" on ${VOTE_PATHS.join(", ")}`;
      const view = valueOr(token, undefined);
      const capabilities = view === undefined ? {} : valueOr(view.capabilities, {});
      const isKnown = Object.values(capabilities).some((one) => one.length > 0);
      if (!isKnown) return notApplicable("there is no valid token (see check token-rights)");
      const missing = missingVotePaths((path) => capabilities[path] ?? []);
      return missing.length === 0
        ? pass("the token has these capabilities", expected)
        : fail(`the token lacks "update" on ${missing.join(", ")}`, expected);
    },
    remedy: ["Update the token's policy. The change takes effect at once:", writePolicy()],
  },
];

function describeWeakProbe({ readiness, readinessPath }: StatefulSetView): string {
  if (readiness === "none") return "the server has no readiness probe";
  return readiness === "http"
    ? `the readiness probe ${readinessPath ?? "/"} accepts a server that is sealed or not initialised`
    : `the ${readiness} readiness probe is not known to reject it`;
}

/**
 * Returns true if the address is the pod's own DNS name in the headless Service, which is unique to each pod
 * and survives a restart.
 */
function isOwnName(address: string, release: string): boolean {
  const match = /^https?:\/\/\$\((?:HOSTNAME|\w*POD_NAME)\)\.([^.:]+)[^:]*:8201\/?$/.exec(address);
  return match?.[1] === headlessService(release);
}

function findDnsProblem(
  { hostNetwork, dnsPolicy, dnsSearches, hostAliases }: StatefulSetView,
  release: string,
  namespace: string,
) {
  const pinned = hostAliases.find(
    (name) => /^-\d+\.(.+?)(?:\.|$)/.exec(name.slice(release.length))?.[1] === headlessService(release),
  );
  if (pinned !== undefined)
    return {
      found: `hostAliases gives ${pinned} a fixed address`,
      remedy: `Remove that name from ${VALUES.hostAliases}.`,
    };
  if (dnsPolicy === "ClusterFirstWithHostNet" || (dnsPolicy === "ClusterFirst" && !hostNetwork))
    return undefined;
  if (dnsSearches.some((domain) => domain.startsWith(`${namespace}.svc.`))) return undefined;
  if (dnsPolicy !== "ClusterFirst")
    return {
      found: `dnsPolicy is ${dnsPolicy}, so the pods do not use the cluster's DNS`,
      remedy: "Remove dnsPolicy from the patch that sets it.",
    };
  return {
    found: "hostNetwork is on without dnsPolicy ClusterFirstWithHostNet, so the pods use the node's DNS",
    remedy: `Set ${VALUES.hostNetwork} to false. Clients outside the cluster then need an Ingress or ${VALUES.serviceType} NodePort. The chart has no value for dnsPolicy, but a post-renderer can set it to ClusterFirstWithHostNet instead.`,
  };
}
