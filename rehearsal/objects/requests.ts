import { KubeError, type KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";

/**
 * Awaits a request and ignores one error status: 404 if the object may already be gone, or 409 if it may
 * already exist.
 */
export async function ignoreStatus(status: 404 | 409, request: Promise<unknown>): Promise<void> {
  try {
    await request;
  } catch (error) {
    if (!(error instanceof KubeError && error.status === status)) throw error;
  }
}

/** Lists a collection. Returns an empty list if the cluster does not know this kind of object. */
export async function listIfKnown(kube: KubeClient, collection: string): Promise<KubeObject[]> {
  return (await kube.find<KubeObject & { items?: KubeObject[] }>(collection))?.items ?? [];
}
