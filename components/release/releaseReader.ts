import type { KubeReader } from "../cluster/kubeClient.ts";
import { deliveryInfo } from "./deliveryInfo.ts";
import type { ReleaseName, Release } from "./release.ts";

/**
 * Returns the API path of the object that has the pause annotations: the HelmRelease, or this program's pause
 * Secret.
 */
export function releasePath(name: ReleaseName): string {
  return deliveryInfo(name).path(name);
}

/**
 * Reads the release with its desired Helm values, for any delivery. Returns undefined if the release does not
 * exist.
 */
export function findRelease(kube: KubeReader, name: ReleaseName): Promise<Release | undefined> {
  return deliveryInfo(name).find(kube, name);
}

/**
 * Reads the release with its desired Helm values, for any delivery.
 * @throws KubeError if the release does not exist.
 */
export function readRelease(kube: KubeReader, name: ReleaseName): Promise<Release> {
  return deliveryInfo(name).read(kube, name);
}
