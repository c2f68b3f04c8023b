// Deletes the servers' pods and scales their StatefulSet. SECURITY.md lists the files that may import this one.
// A working server is stopped only after its next pod has been proven, and its memory has been protected.
// Each function without that proof says why.
import { KubeError, type KubeClient } from "../cluster/kubeClient.ts";
import { podsPath, statefulSetsPath } from "../cluster/paths.ts";
import { serverContainer } from "../cluster/serverContainer.ts";
import type { StepContext } from "../run/step.ts";
import { endHangingHooks } from "./hangingHook.ts";
import { protectLeaderMemory } from "./leaderMemory.ts";
import { findPod, readStatefulSet, serverPods, waitUntilGone, type ServerPod } from "./serverPods.ts";
import { podNames } from "./serverState.ts";
import { holdVolumes } from "./volumeHolder.ts";
import { proveSoleSuccessor, proveSuccessors } from "./successor/prove.ts";
import type { NextPodFields } from "../run/stepInput.ts";

/** Runs after the proof, directly before the server is stopped. */
type BeforeStop = () => void | Promise<void>;

/** Starts servers, or removes followers for good, through the StatefulSet's scale subresource. */
export async function scale(
  kube: KubeClient,
  namespace: string,
  name: string,
  replicas: number,
): Promise<void> {
  await kube.mergePatch(`${statefulSetsPath(namespace)}/${name}/scale`, { spec: { replicas } });
}

/**
 * Begins an outage by scaling the StatefulSet to 0. It also deletes the pods, because an ordered StatefulSet would wait
 * for one whose node is lost (F41).
 * @param discardsData true if the user has chosen to discard the store that the servers are running on
 * @throws Refused if OpenBao is available, and the first server could not start again or the leader would lose data
 */
export async function stopAllServers(
  ctx: StepContext<NextPodFields>,
  purpose: "cutover" | "rollback",
  beforeStop: BeforeStop,
  discardsData = false,
): Promise<void> {
  await proveSoleSuccessor(ctx, purpose);
  if (!discardsData) await protectLeaderMemory(ctx, podNames(await readStatefulSet(ctx)));
  await holdVolumes(ctx, "run");
  await beforeStop();
  await scale(ctx.kube, ctx.input.namespace, ctx.input.release, 0);
  await stopPods(ctx, await serverPods(ctx));
}

/**
 * Stops a server that has started on the wrong store during the outage, and waits until its pod is gone. Only that stop
 * can end the outage, so it needs no proof.
 */
export async function stopServer(ctx: StepContext): Promise<void> {
  const { namespace, release } = ctx.input;
  await scale(ctx.kube, namespace, release, 0);
  await waitUntilGone(ctx, [`${release}-0`]);
}

/**
 * Deletes the pod with this uid, and waits until it is gone. The uid ensures that a repeated call does not
 * delete the replacement that the StatefulSet creates.
 * @throws Refused if the pod's server works, and its next pod could not start or it would lose data
 */
export async function replacePod(
  ctx: StepContext<NextPodFields>,
  pod: string,
  uid: string,
  beforeStop?: BeforeStop,
): Promise<void> {
  await proveSuccessors(ctx, [pod]);
  await protectLeaderMemory(ctx, [pod]);
  await beforeStop?.();
  await replaceIdlePod(ctx, pod, uid);
}

/** Replaces a pod on which nothing depends, without a proof: that of a server that is down, or of a follower without a vote. */
export async function replaceIdlePod(ctx: StepContext, pod: string, uid: string): Promise<void> {
  await deletePod(ctx, pod, uid);
  await untilReplaced(ctx, pod, uid);
}

/** Replaces the pod of a follower without a vote, even if its postStart hook hangs. */
export async function replaceFollower(ctx: StepContext, pod: ServerPod): Promise<void> {
  await stopFollowerPods(ctx, [pod]);
  await untilReplaced(ctx, pod.metadata?.name ?? "", pod.metadata?.uid);
}

async function untilReplaced(ctx: StepContext, pod: string, uid: string | undefined): Promise<void> {
  const gone = (seen: ServerPod | undefined) => seen?.metadata?.uid !== uid;
  await ctx.kube.waitFor<ServerPod>(podsPath(ctx.input.namespace), pod, gone, {
    what: `the old ${pod} to be gone`,
    timeoutSeconds: ctx.input.podTimeoutSeconds,
  });
}

/**
 * Replaces the pod if its server is in CrashLoopBackOff. The kubelet would wait up to five minutes before the
 * next start, although the cause of the crashes may already be fixed.
 */
export async function endBackOff(ctx: StepContext, pod: string): Promise<void> {
  const object = await findPod(ctx, pod);
  const server = serverContainer(object?.status?.containerStatuses);
  if (server?.state?.waiting?.reason !== "CrashLoopBackOff") return;
  ctx.log(
    `the server in ${pod} has exited several times (CrashLoopBackOff). Replacing its pod, so that it starts without further delay`,
  );
  await replaceIdlePod(ctx, pod, object?.metadata?.uid ?? "");
}

/**
 * Deletes pods in parallel, whereas a StatefulSet with OrderedReady would stop them one at a time. Use it
 * only for pods beyond the replica count, which are not recreated. Each deletion has the uid as a
 * precondition, so that a newer pod with the same name is not deleted.
 */
export async function stopPods(ctx: StepContext, pods: readonly ServerPod[]): Promise<void> {
  await Promise.all(pods.map(({ metadata }) => deletePod(ctx, metadata?.name ?? "", metadata?.uid)));
}

/** Like `stopPods`, for followers without a vote. It also ends a postStart hook that keeps such a pod from stopping. */
export async function stopFollowerPods(ctx: StepContext, pods: readonly ServerPod[]): Promise<void> {
  await stopPods(ctx, pods);
  await Promise.all(pods.map((pod) => endHangingHooks(ctx, pod)));
}

/** Deletes the pod with this uid. Nothing happens if that pod is gone, even if a newer one has its name. */
async function deletePod(ctx: StepContext, pod: string, uid: string | undefined): Promise<void> {
  try {
    await ctx.kube.remove(`${podsPath(ctx.input.namespace)}/${pod}`, { preconditions: { uid } });
  } catch (error) {
    if (!(error instanceof KubeError) || (error.status !== 404 && error.status !== 409)) throw error;
  }
}
