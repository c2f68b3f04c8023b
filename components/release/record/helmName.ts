import { labelsAt } from "../../cluster/fields.ts";
import { helmReleaseOf, type ReleaseName, type Release } from "../release.ts";

/**
 * The name of a Helm release. It often differs from the config key `release`, which is the StatefulSet's
 * name: the Helm release "bao" creates the StatefulSet "bao-openbao". Only this file creates a `HelmName`, so
 * the compiler keeps the two names apart.
 */
export type HelmName = string & { readonly isHelmName: true };

/** The namespace and name under which Helm stores a release's record. */
export interface HelmPlace {
  readonly namespace: string;
  readonly name: HelmName;
}

/** Returns the namespace and name of the release on which this program runs Helm, with delivery helm. */
export function plainRelease(of: ReleaseName): HelmPlace {
  return { namespace: of.namespace, name: helmReleaseOf(of).name as HelmName };
}

/**
 * Returns the location of Helm's release record, for any delivery. Flux may store the record in a different
 * namespace than the server's, and under a different name.
 */
export function recordedRelease(of: ReleaseName, release: Release): HelmPlace {
  const { namespace, name } = helmReleaseOf(of);
  return {
    namespace: release.helmRecord?.namespace ?? namespace,
    name: (release.helmRecord?.name ?? name) as HelmName,
  };
}

/**
 * Returns the name of the Helm release that installed an object, from Helm's annotation. Returns undefined if
 * Helm did not install the object.
 */
export function helmOwnerOf(object: unknown): HelmName | undefined {
  return labelsAt(object, "metadata", "annotations")["meta.helm.sh/release-name"] as HelmName | undefined;
}
