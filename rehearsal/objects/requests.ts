import { KubeError, type KubeClient } from "../../components/cluster/kubeClient";
import type { KubeObject } from "../../components/cluster/kubeObject";

/** Waits for a request that may be refused with `status`: 404 where the object may be gone, 409 where it may be there. */
export async function ignoreStatus(status: 404 | 409, request: Promise<unknown>): Promise<void> {
  try {
    await request;
  } catch (error) {
    if (!(error instanceof KubeError && error.status === status)) throw error;
  }
}

/** No objects where the cluster does not know their kind. */
export async function listIfKnown(kube: KubeClient, collection: string): Promise<KubeObject[]> {
  return (await kube.find<KubeObject & { items?: KubeObject[] }>(collection))?.items ?? [];
}
