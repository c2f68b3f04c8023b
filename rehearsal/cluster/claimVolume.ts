import type { V1PersistentVolume, V1PersistentVolumeClaim } from "@kubernetes/client-node";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";

/**
 * Returns the PersistentVolume that is bound to a PersistentVolumeClaim in the source server's namespace.
 * @throws KubeError if the claim or the volume does not exist
 */
export async function claimVolume(kube: KubeClient, claim: string): Promise<V1PersistentVolume> {
  const claims = `/api/v1/namespaces/${SOURCE_NAMESPACE}/persistentvolumeclaims`;
  const { spec } = await kube.get<V1PersistentVolumeClaim & KubeObject>(`${claims}/${claim}`);
  return await kube.get<V1PersistentVolume & KubeObject>(
    `/api/v1/persistentvolumes/${spec?.volumeName ?? ""}`,
  );
}

/**
 * Returns the folder on this machine that backs the volume of a PersistentVolumeClaim.
 * @throws Error if the volume is not a local volume
 */
export async function volumeFolder(kube: KubeClient, claim: string): Promise<string> {
  const path = (await claimVolume(kube, claim)).spec?.local?.path;
  if (path === undefined) throw new Error(`the volume of ${claim} is not a folder on this machine`);
  return path;
}
