import type { KubeClient } from "../cluster/kubeClient";
import { deliveryInfo } from "./deliveryInfo";
import type { HelmRelease, ReleaseName } from "./helmRelease";

/** API path of the object that carries the marks of the pause: the HelmRelease, or this program's own Secret. */
export function releasePath(name: ReleaseName): string {
  return deliveryInfo(name).path(name);
}

/** The release with the values that are asked for, whoever delivers it. */
export function findRelease(kube: KubeClient, name: ReleaseName): Promise<HelmRelease | undefined> {
  return deliveryInfo(name).find(kube, name);
}

/** @throws KubeError when it is missing. */
export function readRelease(kube: KubeClient, name: ReleaseName): Promise<HelmRelease> {
  return deliveryInfo(name).read(kube, name);
}

/** Revisions that somebody else made while this program holds the release, in words; undefined when there are none. */
export async function foreignRevisions(kube: KubeClient, name: ReleaseName): Promise<string | undefined> {
  const facts = deliveryInfo(name);
  return facts.foreignRevisions?.(kube, name, await facts.read(kube, name));
}
