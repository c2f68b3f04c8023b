import type { KubeClient } from "../../components/cluster/kubeClient";
import { OWNED_LABEL, removeReleases, SOURCE_NAMESPACE } from "../objects/namespaces";
import { FLUX_NAMESPACE, KUSTOMIZATIONS, SOURCE } from "../objects/gitOps";
import { ignoreStatus, listIfKnown } from "../objects/requests";

const GONE_SECONDS = 60;
const SOURCES = `/apis/source.toolkit.fluxcd.io/v1/namespaces/${SOURCE_NAMESPACE}`;

/**
 * Removes what a rehearsal under Flux left: its controllers do not run, so their finalizers are taken off, and nothing
 * is pruned. Nothing happens where there is none, nor to a Flux that is not the rehearsal's.
 */
export async function removeFlux(kube: KubeClient): Promise<void> {
  const namespace = await kube.find(`/api/v1/namespaces/${FLUX_NAMESPACE}`);
  if (namespace?.metadata?.labels?.[OWNED_LABEL] === undefined) return;
  for (const collection of [KUSTOMIZATIONS, SOURCE]) {
    for (const object of await listIfKnown(kube, collection)) {
      await removeAtOnce(kube, `${collection}/${object.metadata?.name}`);
    }
  }
  await removeReleases(kube, FLUX_NAMESPACE);
  for (const collection of [`${SOURCES}/helmrepositories`, `${SOURCES}/helmcharts`]) {
    for (const object of await listIfKnown(kube, collection))
      await letGo(kube, `${collection}/${object.metadata?.name}`);
  }
  await kube.remove(`/api/v1/namespaces/${FLUX_NAMESPACE}`);
  await kube.waitFor("/api/v1/namespaces", FLUX_NAMESPACE, (seen) => seen === undefined, {
    what: `namespace ${FLUX_NAMESPACE} to be gone`,
    timeoutSeconds: GONE_SECONDS,
  });
}

/** Removes an object whose controller does not run and would hold it by its finalizer; gone is what is wanted. */
export async function removeAtOnce(kube: KubeClient, path: string): Promise<void> {
  await ignoreStatus(404, kube.remove(path));
  await letGo(kube, path);
}

/** Gone meanwhile is what is wanted. */
async function letGo(kube: KubeClient, path: string): Promise<void> {
  await ignoreStatus(404, kube.mergePatch(path, { metadata: { finalizers: null } }));
}
