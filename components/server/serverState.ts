import type { V1Pod, V1StatefulSet } from "@kubernetes/client-node";
import { setTimeout as delay } from "node:timers/promises";
import type { KubeObject } from "../cluster/kubeObject";
import { serverContainer } from "../cluster/serverContainer";
import { OpenBaoUnreachable } from "../openbao/openBaoClient";
import { health, isLeader, sealStatusIfUp, settledStatus, type SealStatus } from "../openbao/openBaoStatus";
import { startTimeLimit } from "../openbao/quota/rateLimited";
import { recordedUnsealMethod, type UnsealMethod } from "../openbao/keys/unsealMethod";
import { readRelease } from "../release/releaseReader";
import { isMigrated } from "../run/isMigrated";
import type { StepContext } from "../run/step";
import { wantsRaft, type Release } from "../release/release";
import { untilServer, withServerLog } from "./crashLog";
import { podsPath } from "../cluster/paths";
import { kubectl } from "../config/commands";
import { baoInPod } from "../openbao/tlsOptions";
import { adviseOnTimeout } from "../run/until";
import type { RemedyPart } from "../config/remedy";
import { findPod, readStatefulSet, type ServerPod } from "./serverPods";

/** How long a busy openbao-0 may fail to respond before it is treated as down. */
const BUSY_SECONDS = 60;
/** How long to wait for a Raft election before reporting that there is no active node. */
const ELECTION_SECONDS = 30;

/**
 * The status text for a server with auto-unseal that does not respond. If its packets to the KMS are dropped,
 * such a server hangs for minutes before it exits.
 */
export const NO_ANSWER_WITH_AUTO_UNSEAL =
  "no answer. A server with auto-unseal does not answer until it has reached its auto-unseal key";

/**
 * The live state of the release and the server, which steps read first. A step decides from this state
 * whether its work is done, and never from Pulumi's state.
 */
export interface ServerState {
  readonly release: Release;
  readonly statefulSet: V1StatefulSet & KubeObject;
  readonly pod0: ServerPod | undefined;
  readonly status0: SealStatus | undefined;
  /**
   * True if openbao-0 runs on Raft with the migrated data. Steps that belong before the cutover must then no
   * longer run.
   */
  readonly isMigrated: boolean;
  /** True if the values of the Helm release select Raft storage. */
  readonly valuesSelectRaft: boolean;
}

/** @throws Error if the release or the StatefulSet is missing. */
export async function readServerState(ctx: StepContext): Promise<ServerState> {
  const { release: name, path } = ctx.input;
  const pod = findPod(ctx, `${name}-0`);
  const [release, statefulSet, pod0, status0, record] = await Promise.all([
    readRelease(ctx.kube, ctx.input),
    readStatefulSet(ctx),
    pod,
    pod.then((seen) => (isScheduled(seen) ? sealStatusOfBusyServer(ctx, `${name}-0`) : undefined)),
    path.movedBy && ctx.journal.done(path.movedBy),
  ]);
  return {
    release,
    statefulSet,
    pod0,
    status0,
    isMigrated: isMigrated(path, status0, () => record !== undefined),
    valuesSelectRaft: wantsRaft(release),
  };
}

/** Returns true if the pod openbao-0 exists, or if the StatefulSet is about to create it. */
export function isStarted({ pod0, statefulSet }: ServerState): boolean {
  return pod0 !== undefined || (statefulSet.spec?.replicas ?? 0) > 0;
}

/**
 * Returns true if a pod or pod template sets the Raft node id through an environment variable, which the
 * chart sets to the pod's name. The migrated data is written for a node with that id.
 */
export function hasNodeId(pod: Pick<V1Pod, "spec"> | undefined): boolean {
  const env = serverContainer(pod?.spec?.containers)?.env ?? [];
  return env.some(({ name }) => /^(BAO|VAULT)_RAFT_NODE_ID$/.test(name));
}

/**
 * Returns the instructions for stopping the server manually, for a step that refuses because the old server
 * is still running.
 */
export function stopServerRemedy({ input: { release } }: StepContext): readonly RemedyPart[] {
  return ["Stop the server:", kubectl(["scale", "statefulset", release, "--replicas=0"])];
}

function sealStatusOfBusyServer(ctx: StepContext, pod: string): Promise<SealStatus | undefined> {
  const seconds = Math.min(BUSY_SECONDS, ctx.input.podTimeoutSeconds);
  return settledStatus(ctx.bao(pod), seconds, () => ctx.log(`${pod} is busy and has not answered yet`));
}

/**
 * Waits, up to the pod timeout, until the server in `pod` responds, and returns its seal status.
 * @throws KubeError with reason Timeout.
 */
export function waitForSealStatus(ctx: StepContext, pod: string): Promise<SealStatus> {
  let method: UnsealMethod | undefined;
  return untilServer<SealStatus>(ctx, pod, `${pod} to answer`, ctx.input.podTimeoutSeconds, async () => {
    const seen = await sealStatusIfUp(ctx.bao(pod));
    if (seen !== undefined) return { value: seen };
    method ??= recordedUnsealMethod(ctx.input.unseal, await ctx.journal.entries());
    return { seen: method === "itself" ? NO_ANSWER_WITH_AUTO_UNSEAL : "no answer" };
  });
}

/**
 * Waits until the server in `pod` is unsealed, and returns its seal status. A restarted server is sealed for
 * a while, and the status of a sealed server has no cluster id.
 * @throws KubeError with reason Timeout.
 */
export function waitForUnsealedStatus(ctx: StepContext, pod: string): Promise<SealStatus> {
  const byHand = [
    "If the server is sealed and no hook unseals it, unseal it by hand:",
    baoInPod(ctx.input, pod, "operator", "unseal"),
  ];
  return untilServer<SealStatus>(
    ctx,
    pod,
    `${pod} to be unsealed by its postStart hook`,
    ctx.input.podTimeoutSeconds,
    async () => {
      const seen = await sealStatusIfUp(ctx.bao(pod));
      if (seen === undefined) return { seen: "no answer" };
      return seen.sealed ? { seen: "sealed" } : { value: seen };
    },
  ).catch(adviseOnTimeout(byHand));
}

/** Names of the server's pods up to the StatefulSet's replica count. */
export function podNames(statefulSet: V1StatefulSet): string[] {
  const name = statefulSet.metadata?.name ?? "";
  return Array.from({ length: statefulSet.spec?.replicas ?? 0 }, (_, ordinal) => `${name}-${ordinal}`);
}

/**
 * Returns the pod that reports itself as the leader, or undefined if none does. Unreachable pods are skipped.
 */
export async function leaderPod(ctx: StepContext, pods: readonly string[]): Promise<string | undefined> {
  const answers = await Promise.all(
    pods.map(async (pod) => {
      try {
        return (await isLeader(ctx.bao(pod))) ? pod : undefined;
      } catch (error) {
        if (error instanceof OpenBaoUnreachable) return undefined;
        throw error;
      }
    }),
  );
  return answers.find((pod) => pod !== undefined);
}

/**
 * Returns the leader among all pods up to the StatefulSet's replica count, or undefined if there is no
 * leader.
 */
export async function currentLeader(ctx: StepContext): Promise<string | undefined> {
  return leaderPod(ctx, podNames(await readStatefulSet(ctx)));
}

/**
 * Returns the leader's pod like `leaderPod`, but keeps polling for a while if there is no leader. An election
 * takes a few seconds and is not an error.
 */
export async function leaderAfterElection(
  ctx: StepContext,
  pods: readonly string[],
): Promise<string | undefined> {
  const hasExpired = startTimeLimit(Math.min(ELECTION_SECONDS, ctx.input.podTimeoutSeconds));
  for (;;) {
    const leader = await leaderPod(ctx, pods);
    if (leader !== undefined || hasExpired()) return leader;
    await delay(200);
  }
}

/**
 * Waits until the server in `pod` is the active node.
 * @param what how the timeout message refers to the server. @default the pod's name
 */
export async function waitUntilActive(ctx: StepContext, pod: string, what = pod): Promise<void> {
  await untilServer(ctx, pod, `${what} to be active`, ctx.input.podTimeoutSeconds, async () => {
    const code = await health(ctx.bao(pod));
    return code === 200 ? { value: true } : { seen: `sys/health ${code}` };
  });
}

/**
 * Waits until the pod is scheduled on a node and is not terminating. It does not wait for the phase Running,
 * because a slow postStart hook keeps the pod Pending while a port-forward can already reach the server.
 */
export function waitForPod(ctx: StepContext, pod: string): Promise<ServerPod | undefined> {
  return withServerLog(ctx, pod, () =>
    ctx.kube.waitFor<ServerPod>(podsPath(ctx.input.namespace), pod, isScheduled, {
      what: `pod ${pod} to be placed on a node`,
      timeoutSeconds: ctx.input.podTimeoutSeconds,
    }),
  );
}

/**
 * Waits until the kubelet reports that the server container is running. A follower must reach this state
 * before it is unsealed. Until then its name is not in DNS, so the leader cannot reach it, and every unseal
 * key sent to it is wasted. With a slow postStart hook, this was seen as two minutes of HTTP 500.
 * @param maxRestarts also ends the wait once the server's restart count reaches this number. @default no
 * limit
 */
export function waitForRunning(
  ctx: StepContext,
  pod: string,
  maxRestarts = Infinity,
): Promise<ServerPod | undefined> {
  const running = (seen: ServerPod | undefined) =>
    isServerRunning(seen) || serverRestartCount(seen) >= maxRestarts;
  return withServerLog(ctx, pod, () =>
    ctx.kube.waitFor<ServerPod>(podsPath(ctx.input.namespace), pod, running, {
      what: `pod ${pod} to run`,
      timeoutSeconds: ctx.input.podTimeoutSeconds,
    }),
  );
}

/**
 * Returns true if the server container is running. The pod's phase is not enough: it stays Running between
 * the restarts of a container whose postStart hook fails.
 */
export function isServerRunning(pod: ServerPod | undefined): boolean {
  const state = serverContainer(pod?.status?.containerStatuses)?.state;
  return (
    isScheduled(pod) &&
    pod?.status?.phase === "Running" &&
    (state === undefined || state.running !== undefined)
  );
}

/** Returns the restart count of the pod's server container. */
export function serverRestartCount(pod: V1Pod | undefined): number {
  return serverContainer(pod?.status?.containerStatuses)?.restartCount ?? 0;
}

function isScheduled(pod: ServerPod | undefined): boolean {
  const ended = pod?.status?.phase === "Succeeded" || pod?.status?.phase === "Failed";
  return pod?.spec?.nodeName !== undefined && pod.metadata?.deletionTimestamp === undefined && !ended;
}
