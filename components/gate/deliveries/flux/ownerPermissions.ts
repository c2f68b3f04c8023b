import type { KubeReader } from "../../../cluster/kubeClient.ts";
import { fluxFacts } from "../../../release/flux/fluxFacts.ts";
import type { Kustomization } from "../../../release/flux/fluxObjects.ts";
import { pluralOf, sourceOf } from "../../../release/flux/fluxSources.ts";
import { kubePermissions, type KubePermission } from "../../../cluster/permission.ts";
import {
  applierOf,
  isAppliedByResourceSet,
  pausedOwners,
  type Applier,
} from "../../../release/flux/fluxOwner.ts";
import { OPERATOR_GROUP } from "../../../release/flux/resourceSet.ts";
import type { KubeObject } from "../../../cluster/kubeObject.ts";

/** The permissions that are needed in the namespace of the Kustomization that applies the HelmRelease. */
export const OWNER_PERMISSIONS: readonly KubePermission[] = [
  ...kubePermissions("cutover", "get list watch patch", "kustomizations", "kustomize.toolkit.fluxcd.io"),
  ...kubePermissions("land", "get", "configmaps"),
];

/** The permissions that are needed in the namespace of each ResourceSet that is paused. */
export const RESOURCE_SET_PERMISSIONS: readonly KubePermission[] = kubePermissions(
  "cutover",
  "get list watch patch",
  "resourcesets",
  OPERATOR_GROUP,
);

/**
 * The permissions that are needed in the HelmRelease's namespace, if that is not OpenBao's namespace. Helm's
 * release record and the objects of spec.valuesFrom are stored there.
 */
export const HOME_PERMISSIONS: readonly KubePermission[] = [
  ...fluxFacts.permissions,
  ...kubePermissions("network", "get", "helmcharts", "source.toolkit.fluxcd.io"),
  ...kubePermissions("network", "get", "ocirepositories", "source.toolkit.fluxcd.io"),
  ...kubePermissions("network", "get list", "secrets"),
  ...kubePermissions("network", "get", "configmaps"),
];

/**
 * Returns the permissions that are needed in the namespace of the Kustomization's source.
 * @param plural the source's resource type, such as "gitrepositories"
 */
export function sourcePermissions(plural: string): KubePermission[] {
  return kubePermissions("cutover", "get patch", plural, "source.toolkit.fluxcd.io");
}

/**
 * Returns the permissions that are needed for the HelmRelease's owners, which are the Kustomization and the
 * ResourceSets that apply it. Stages cutover and land use these permissions to:
 * - suspend the owners, and watch that they stay suspended;
 * - make the Kustomization's source fetch the newest revision before the owners are resumed, as a rollback
 *   also does;
 * - read the variables that the Kustomization substitutes.
 */
export async function ownerPermissions(
  kube: KubeReader,
  helmRelease: KubeObject | undefined,
): Promise<KubePermission[]> {
  // An owner that cannot be read counts as an empty object. The check of its permissions reports the cause.
  const getOrEmpty = <T extends KubeObject>(path: string) => kube.get<T>(path).catch(() => ({}) as T);
  const owners = await pausedOwners({ get: getOrEmpty }, helmRelease);
  // If a ResourceSet applies the HelmRelease, the migration's commit reaches the cluster through the
  // Kustomization that applies the outermost ResourceSet. The same permissions are needed for it.
  const outerApplier = isAppliedByResourceSet(helmRelease) ? applierOf(owners[0]?.object) : undefined;
  const appliers = outerApplier === undefined ? owners : [...owners, outerApplier];
  const permissionsFor = async ({ kind, namespace, path }: Applier): Promise<KubePermission[]> => {
    if (kind === "ResourceSet") return within(RESOURCE_SET_PERMISSIONS, namespace);
    const source = sourceOf(await getOrEmpty<Kustomization>(path), namespace);
    return [
      ...within(OWNER_PERMISSIONS, namespace),
      ...(source === undefined ? [] : within(sourcePermissions(pluralOf(source)), source.namespace)),
    ];
  };
  return (await Promise.all(appliers.map(permissionsFor))).flat();
}

function within(all: readonly KubePermission[], namespace: string): KubePermission[] {
  return all.map((permission) => ({ ...permission, namespace }));
}
