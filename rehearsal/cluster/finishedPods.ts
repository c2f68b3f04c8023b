import type { V1Pod } from "@kubernetes/client-node";
import { OUR_LABELS } from "../../components/cluster/fieldOwners.ts";
import { nameOf } from "../../components/cluster/fields.ts";
import type { KubeReader } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { podsPath } from "../../components/cluster/paths.ts";

/** Returns the names of the program's finished pods that name a claim, and that are not being deleted. */
export async function finishedPodsOnClaims(kube: KubeReader, namespace: string): Promise<string[]> {
  const labelSelector = Object.entries(OUR_LABELS)
    .map((label) => label.join("="))
    .join();
  return (await kube.list<V1Pod & KubeObject>(podsPath(namespace), { labelSelector }))
    .filter(({ metadata }) => metadata?.deletionTimestamp === undefined)
    .filter(({ status }) => status?.phase === "Succeeded" || status?.phase === "Failed")
    .filter(({ spec }) => spec?.volumes?.some((volume) => volume.persistentVolumeClaim !== undefined))
    .map(nameOf);
}
