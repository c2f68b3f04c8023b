import { revisionOf } from "../cluster/copyContainer.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { creationTime } from "../cluster/readWorkload.ts";
import type { ServerAccess } from "../run/step.ts";
import { serverPods, readStatefulSet } from "./serverPods.ts";
import { configMapName } from "../chart/objects.ts";

/**
 * Returns the server pods that would start with other settings if they were restarted: those of an older revision of the
 * StatefulSet, and those that were created before the chart's ConfigMap last changed. With the update strategy OnDelete,
 * Kubernetes replaces neither (I4, I40).
 */
export async function outdatedPods(ctx: ServerAccess): Promise<string[]> {
  const { namespace, release } = ctx.input;
  const [pods, set, config] = await Promise.all([
    serverPods(ctx),
    readStatefulSet(ctx),
    ctx.kube.find<KubeObject>(`/api/v1/namespaces/${namespace}/configmaps/${configMapName(release)}`),
  ]);
  const changedAt = configChangedAt(config);
  return pods
    .filter((pod) => revisionOf(pod) !== set.status?.updateRevision || creationTime(pod) < changedAt)
    .map(({ metadata }) => metadata?.name ?? "");
}

/**
 * Returns when a writer of the ConfigMap's data last changed it, in milliseconds since 1970. The API server sets that
 * time, like the creation time of a pod, so the clocks of other machines do not matter.
 */
export function configChangedAt(config: KubeObject | undefined): number {
  const writes = (config?.metadata?.managedFields ?? []).filter(({ fieldsV1 = {} }) => "f:data" in fieldsV1);
  return Math.max(0, ...writes.map(({ time }) => new Date(time ?? 0).getTime()));
}
