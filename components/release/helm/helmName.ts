import { labelsAt, textAt } from "../../cluster/fields";
import { helmReleaseOf, type HelmRelease, type ReleaseName } from "../helmRelease";

/**
 * Helm's own name of a release. `release` of the config is the StatefulSet's name, which often is another: Helm's release
 * "bao" makes StatefulSet "bao-openbao". Only this file makes a `HelmName`, so the compiler keeps the two apart.
 */
export type HelmName = string & { readonly isHelmName: true };

/** Where Helm keeps its record of a release. */
export interface HelmPlace {
  readonly namespace: string;
  readonly name: HelmName;
}

/** The release that this program gives to Helm itself (delivery helm). */
export function plainRelease(of: ReleaseName): HelmPlace {
  return { namespace: of.namespace, name: helmReleaseOf(of).name as HelmName };
}

/** With any delivery. Flux may keep the record in another namespace than the server's, and under a name of its own. */
export function recordedRelease(of: ReleaseName, release: HelmRelease): HelmPlace {
  const { namespace, name } = helmReleaseOf(of);
  return {
    namespace: release.status?.storageNamespace ?? namespace,
    name: (textAt(release.status?.history?.[0], "name") ?? name) as HelmName,
  };
}

/** The release that has installed an object, by Helm's mark on it; undefined where Helm has not. */
export function helmOwnerOf(object: unknown): HelmName | undefined {
  return labelsAt(object, "metadata", "annotations")["meta.helm.sh/release-name"] as HelmName | undefined;
}
