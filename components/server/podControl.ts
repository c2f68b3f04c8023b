// Deletes the servers' pods and scales their StatefulSet. SECURITY.md lists the files that may import this one.
import { KubeError, type KubeClient } from "../cluster/kubeClient";
import { podsPath, statefulSetsPath } from "../cluster/paths";
import { serverContainer } from "../cluster/serverContainer";
import type { StepContext } from "../run/step";
import { findPod, waitUntilGone, type ServerPod } from "./serverPods";

/** Sets a StatefulSet's replica count through its scale subresource. */
export async function scale(
  kube: KubeClient,
  namespace: string,
  name: string,
  replicas: number,
): Promise<void> {
  await kube.mergePatch(`${statefulSetsPath(namespace)}/${name}/scale`, { spec: { replicas } });
}

/** Stops the single running server by scaling the StatefulSet to 0, and waits until its pod is gone. */
export async function stopServer(ctx: StepContext): Promise<void> {
  const { namespace, release } = ctx.input;
  await scale(ctx.kube, namespace, release, 0);
  await waitUntilGone(ctx, [`${release}-0`]);
}

/**
 * Deletes the pod with this uid, and waits until it is gone. The uid ensures that a repeated call does not
 * delete the replacement that the StatefulSet creates.
 */
export async function replacePod(ctx: StepContext, pod: string, uid: string): Promise<void> {
  await deletePod(ctx, pod, uid);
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
  await replacePod(ctx, pod, object?.metadata?.uid ?? "");
}

/**
 * Deletes pods in parallel, whereas a StatefulSet with OrderedReady would stop them one at a time. Use it
 * only for pods beyond the replica count, which are not recreated. Each deletion has the uid as a
 * precondition, so that a newer pod with the same name is not deleted.
 */
export async function stopPods(ctx: StepContext, pods: readonly ServerPod[]): Promise<void> {
  await Promise.all(pods.map(({ metadata }) => deletePod(ctx, metadata?.name ?? "", metadata?.uid)));
}

/** Deletes the pod with this uid. Nothing happens if that pod is gone, even if a newer one has its name. */
async function deletePod(ctx: StepContext, pod: string, uid: string | undefined): Promise<void> {
  try {
    await ctx.kube.remove(`${podsPath(ctx.input.namespace)}/${pod}`, { preconditions: { uid } });
  } catch (error) {
    if (!(error instanceof KubeError) || (error.status !== 404 && error.status !== 409)) throw error;
  }
}
