import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import { isCreatedByRehearsal, removeReleases, SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { FLUX_NAMESPACE, KUSTOMIZATIONS, SOURCE } from "../objects/gitOps.ts";
import { ignoreStatus, listIfKnown } from "../objects/requests.ts";

const GONE_SECONDS = 60;
const SOURCES = `/apis/source.toolkit.fluxcd.io/v1/namespaces/${SOURCE_NAMESPACE}`;

/**
 * Removes the Flux objects that an earlier rehearsal left behind. The Flux controllers are no longer running,
 * so the finalizers are removed directly and nothing is pruned. Does nothing if Flux is absent or was not
 * installed by the rehearsal.
 */
export async function removeFlux(kube: KubeClient): Promise<void> {
  const namespace = await kube.find(`/api/v1/namespaces/${FLUX_NAMESPACE}`);
  if (!isCreatedByRehearsal(namespace)) return;
  for (const collection of [KUSTOMIZATIONS, SOURCE]) {
    for (const object of await listIfKnown(kube, collection)) {
      await removeAtOnce(kube, `${collection}/${object.metadata?.name}`);
    }
  }
  await removeReleases(kube, FLUX_NAMESPACE);
  for (const collection of [`${SOURCES}/helmrepositories`, `${SOURCES}/helmcharts`]) {
    for (const object of await listIfKnown(kube, collection))
      await removeFinalizers(kube, `${collection}/${object.metadata?.name}`);
  }
  await kube.remove(`/api/v1/namespaces/${FLUX_NAMESPACE}`);
  await kube.waitFor("/api/v1/namespaces", FLUX_NAMESPACE, (seen) => seen === undefined, {
    what: `namespace ${FLUX_NAMESPACE} to be gone`,
    timeoutSeconds: GONE_SECONDS,
  });
}

/**
 * Deletes an object and removes its finalizers, which would otherwise block the deletion because the
 * controller is not running. A missing object is not an error.
 */
export async function removeAtOnce(kube: KubeClient, path: string): Promise<void> {
  await ignoreStatus(404, kube.remove(path));
  await removeFinalizers(kube, path);
}

/** Removes all finalizers from an object. It is not an error if the object has already been deleted. */
async function removeFinalizers(kube: KubeClient, path: string): Promise<void> {
  await ignoreStatus(404, kube.mergePatch(path, { metadata: { finalizers: null } }));
}
