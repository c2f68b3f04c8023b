// How each failure is caused, recognised and undone.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { nameOf } from "../../components/cluster/fields.ts";
import { reveal } from "../../components/openbao/keys/concealed.ts";
import { PLACEHOLDER } from "../../components/openbao/keys/keySecret.ts";
import { health } from "../../components/openbao/openBaoStatus.ts";
import { cordonAndEvict } from "../cluster/cordon.ts";
import { healPackets, uncordonFaultNodes } from "../cluster/healMachine.ts";
import { nodeLayouts } from "../cluster/layout.ts";
import { cutNode } from "../cluster/packetFilter.ts";
import { withServer } from "../cluster/servers.ts";
import { waitFor } from "../cluster/waitFor.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import type { FailureName } from "../options/failures.ts";
import { shareKeys } from "../options/seal.ts";
import { baoSession } from "../source/baoSession.ts";
import { KEYS_PATH } from "../source/initialise.ts";
import { isReady, PODS } from "../source/sourceServer.ts";
import { readSourceRootToken } from "../source/tokens.ts";
import { shellInPod } from "../source/podShell.ts";
import {
  HEALTH,
  POD_SECONDS,
  POLL_MS,
  recover,
  type LandedCluster,
  type Members,
  type ServerPod,
} from "./landedCluster.ts";

const EXEC_MS = 60_000;
/** The script reports that it runs, and then waits for a line, so that the start of kubectl is not measured. */
const SEND_SIGNAL = 'echo; read -r line; for pid in $(pidof bao); do kill "-$1" "$pid" || true; done';
const LIST_SOCKETS = "cat /proc/net/tcp*";
/** A line of that list for an established connection (01) to port 8200 (2008), which is not from 127.0.0.1. */
const CLIENT_CONNECTION = /(?<!0100007F):2008 \w+:\w+ 01 /g;

/** One way in which a server fails. All times are in milliseconds since the epoch. */
export interface Failure {
  /** What happens, as a clause for the report. */
  readonly event: string;
  /** The moment after which requests may fail for a limited time. If it is absent, no request may fail. */
  readonly limitAfter?: "the kill" | "Kubernetes marked the pod as not ready";
  /**
   * Set if the server stops answering without closing its connections, so that connected clients are stuck. They
   * must be served again within `seconds` after the undo, which `after` describes.
   */
  readonly frees?: { readonly after: string; readonly seconds: number };
  /** Set if the failure affects a node, which the rehearsal does only on the cluster that it has built. */
  readonly ofNode?: true;
  /** Returns the leader that fails. If it is absent, a follower to which a client is connected fails. */
  leader?(members: Members, cluster: LandedCluster): ServerPod | Promise<ServerPod>;
  /** Causes the failure. It returns the time of the failure if that is not the time of the call. */
  inject(cluster: LandedCluster, victim: ServerPod): Promise<number | void>;
  /** Returns true if `now`, the current pod of the victim's name, shows the failure. */
  shows(now: ServerPod, victim: ServerPod, cluster: LandedCluster): boolean | Promise<boolean>;
  /** Removes the cause. The server may be sealed afterwards. */
  undo?(cluster: LandedCluster, victim: ServerPod): Promise<unknown>;
}

export const FAILURE_KINDS: Readonly<Record<FailureName, Failure>> = {
  "sealed-follower": {
    event: "a follower restarted and stayed sealed",
    inject: async (cluster, victim) => {
      await setKeyOfHook(cluster, "withheld");
      await cluster.kube.remove(`${PODS}/${nameOf(victim)}`);
    },
    shows: async (now, victim, { kube, options }) =>
      isReplaced(now, victim) &&
      // No Service can route to a pod before its address is published, which a postStart hook delays.
      now.status?.podIP !== undefined &&
      (await withServer(kube, options, health, nameOf(now))) === HEALTH.sealed,
    undo: (cluster) => setKeyOfHook(cluster, "stored"),
  },
  "drained-node": {
    event: "a follower's node was drained",
    ofNode: true,
    inject: ({ kube }, victim) => cordonAndEvict(kube, nodeOf(victim), SOURCE_NAMESPACE),
    shows: (now, victim) => isReplaced(now, victim) && !isReady(now),
    undo: ({ kube }) => uncordonFaultNodes(kube),
  },
  "killed-leader": {
    event: "the leader was killed",
    limitAfter: "the kill",
    leader: ({ leader }) => leader,
    inject: (cluster, victim) => sendSignal(cluster, victim, "KILL"),
    shows: (now, victim) => exitsOf(now) > exitsOf(victim),
  },
  "frozen-leader": {
    event: "the leader's process froze",
    limitAfter: "Kubernetes marked the pod as not ready",
    // The chart gives a deleted pod 10 s to end, after which the kubelet kills it.
    frees: { after: "the pod was deleted", seconds: 30 },
    leader: ({ leader }) => leader,
    inject: (cluster, victim) => sendSignal(cluster, victim, "STOP"),
    // A liveness probe ends the freeze with a restart.
    shows: (now, victim) => !isReady(now) || exitsOf(now) > exitsOf(victim),
    undo: ({ kube }, victim) => kube.remove(`${PODS}/${nameOf(victim)}`),
  },
  "lost-node": {
    event: "the leader's node was cut off",
    limitAfter: "Kubernetes marked the pod as not ready",
    // Deleting the pod would close no connection, because no packet leaves the node. TCP waits up to 120 s
    // before it sends a packet again.
    frees: { after: "the node was back", seconds: 130 },
    ofNode: true,
    leader: (_, cluster) => leaderAwayFromDns(cluster),
    inject: (_, victim) =>
      cutNode(
        nodeLayouts().find(({ name }) => name === nodeOf(victim))!,
        "node",
      ),
    shows: (now) => !isReady(now),
    undo: () => healPackets(),
  },
};

/** Returns the follower with the most open connections of clients, because its failure affects them most. */
export async function busiestFollower(
  { kube, options }: LandedCluster,
  { followers }: Members,
): Promise<ServerPod> {
  const counts = await Promise.all(
    followers.map(async (pod) => {
      const [program, ...args] = shellInPod(kube, options.names, nameOf(pod));
      const run = promisify(execFile)(program, [...args, "-c", LIST_SOCKETS], { timeout: EXEC_MS });
      run.child.stdin?.end();
      return (await run).stdout.match(CLIENT_CONNECTION)?.length ?? 0;
    }),
  );
  return followers[counts.lastIndexOf(Math.max(...counts))]!;
}

export function nodeOf(pod: ServerPod): string {
  const node = pod.spec?.nodeName;
  if (node === undefined) throw new Error(`pod ${nameOf(pod)} has no node`);
  return node;
}

function isReplaced(now: ServerPod, victim: ServerPod): boolean {
  return now.metadata?.uid !== victim.metadata?.uid;
}

/** Counts how often the server's container has ended, including an exit that no restart has followed yet. */
function exitsOf({ status }: ServerPod): number {
  const server = status?.containerStatuses?.find(({ name }) => name === "openbao");
  return (server?.restartCount ?? 0) + (server?.state?.running === undefined ? 1 : 0);
}

/** The postStart hook leaves a server sealed while the first key share in the Secret is the placeholder. */
async function setKeyOfHook(
  { kube, options, shares }: LandedCluster,
  state: "withheld" | "stored",
): Promise<void> {
  const [field] = shareKeys(options.seal);
  if (options.hook === "none" || field === undefined) return;
  await kube.mergePatch(KEYS_PATH, {
    stringData: { [field]: state === "stored" ? reveal(shares[0]!) : PLACEHOLDER },
  });
}

/** Sends a signal to OpenBao from inside its container, which needs no access to the node. Returns the time. */
async function sendSignal(
  { kube, options }: LandedCluster,
  pod: ServerPod,
  signal: "KILL" | "STOP",
): Promise<number> {
  const [program, ...args] = shellInPod(kube, options.names, nameOf(pod));
  const run = promisify(execFile)(program, [...args, "-ec", SEND_SIGNAL, "signal", signal], {
    timeout: EXEC_MS,
  });
  let sentMs = NaN;
  run.child.stdout?.once("data", () => {
    sentMs = Date.now();
    run.child.stdin?.on("error", () => undefined).end("\n");
  });
  await run.catch((error: unknown) => {
    // The shell may end with the container whose server it has killed.
    if (signal !== "KILL" || Number.isNaN(sentMs)) throw error;
  });
  return sentMs;
}

/**
 * Lets the leader step down until it is not on the node of the throw-away cluster's only DNS server. The
 * servers find each other by name, so the loss of that node would be a second failure.
 */
function leaderAwayFromDns(cluster: LandedCluster): Promise<ServerPod> {
  const { kube, options } = cluster;
  const look = async (): Promise<ServerPod | undefined> => {
    const { leader } = await recover(cluster);
    const dns = await kube.list<ServerPod>("/api/v1/namespaces/kube-system/pods", {
      labelSelector: "k8s-app=kube-dns",
    });
    if (!dns.map(nodeOf).includes(nodeOf(leader))) return leader;
    const token = await readSourceRootToken(kube);
    await withServer(
      kube,
      options,
      (bao) => baoSession(bao, token).call("PUT", "sys/step-down"),
      nameOf(leader),
    );
    return undefined;
  };
  return waitFor("a leader on a node without the DNS server", POD_SECONDS, look, 10 * POLL_MS);
}
