import type { V1Pod } from "@kubernetes/client-node";
import type { KubeClient } from "../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { podsPath } from "../../../components/cluster/paths.ts";
import { SOURCE_NAMESPACE } from "../../../rehearsal/objects/namespaces.ts";

/** The time in which a pod must start and be unsealed by its hook. */
const READY_SECONDS = 120;

/** Waits until the server's pod is Ready. @throws Error that names `what`, after 2 minutes */
export async function untilReady(kube: KubeClient, pod: string, what: string): Promise<void> {
  await kube.waitFor<V1Pod & KubeObject>(podsPath(SOURCE_NAMESPACE), pod, isReady, {
    what,
    timeoutSeconds: READY_SECONDS,
  });
}

/** Like `untilReady`, but also returns if the server has crashed at its start, as it does on the guard. */
export async function untilReadyOrKeptDown(kube: KubeClient, pod: string, what: string): Promise<void> {
  const settled = (seen: (V1Pod & KubeObject) | undefined) =>
    isReady(seen) || (seen?.status?.containerStatuses?.some(({ restartCount }) => restartCount > 0) ?? false);
  await kube.waitFor(podsPath(SOURCE_NAMESPACE), pod, settled, { what, timeoutSeconds: READY_SECONDS });
}

function isReady(pod: (V1Pod & KubeObject) | undefined): boolean {
  if (pod === undefined || pod.metadata?.deletionTimestamp !== undefined) return false;
  return pod.status?.conditions?.some(({ type, status }) => type === "Ready" && status === "True") ?? false;
}
