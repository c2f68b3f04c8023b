import { revisionOf } from "../cluster/copyContainer";
import type { KubeObject } from "../cluster/kubeObject";
import type { ServerAccess } from "../run/step";
import { serverPods, readStatefulSet } from "./serverPods";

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
    ctx.kube.find<KubeObject>(`/api/v1/namespaces/${namespace}/configmaps/${release}-config`),
  ]);
  // The API server sets all of these times, so the clocks of other machines do not matter.
  const writes = (config?.metadata?.managedFields ?? []).filter(({ fieldsV1 = {} }) => "f:data" in fieldsV1);
  const changedAt = Math.max(0, ...writes.map(({ time }) => new Date(time ?? 0).getTime()));
  return pods
    .filter(
      ({ metadata }) =>
        revisionOf({ metadata }) !== set.status?.updateRevision ||
        new Date(metadata?.creationTimestamp ?? 0).getTime() < changedAt,
    )
    .map(({ metadata }) => metadata?.name ?? "");
}
