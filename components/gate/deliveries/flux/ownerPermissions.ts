import type { KubeReader } from "../../../cluster/kubeClient";
import { fluxFacts } from "../../../release/flux/fluxFacts";
import type { Kustomization } from "../../../release/flux/fluxObjects";
import { pluralOf, sourceOf } from "../../../release/flux/fluxSources";
import { kubePermissions, type KubePermission } from "../../../cluster/permission";
import {
  applierOf,
  isAppliedByResourceSet,
  pausedOwners,
  type Applier,
} from "../../../release/flux/fluxOwner";
import { OPERATOR_GROUP } from "../../../release/flux/resourceSet";
import type { KubeObject } from "../../../cluster/kubeObject";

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
 * Returns the permissions that the stages that switch to Raft (cutover) and make that permanent (land) need
 * for the Kustomization and the ResourceSets that apply the HelmRelease. They suspend these and watch that
 * they stay suspended, make the Kustomization's source fetch the newest revision before resuming (as a
 * rollback also does), and read the variables that it substitutes.
 */
export async function ownerPermissions(
  kube: KubeReader,
  helmRelease: KubeObject | undefined,
): Promise<KubePermission[]> {
  // If an owner cannot be read, the check of its permissions reports that.
  const get = <T extends KubeObject>(path: string) => kube.get<T>(path).catch(() => ({}) as T);
  const paused = await pausedOwners({ get }, helmRelease);
  // If the HelmRelease is in a template, the commit arrives through the Kustomization above the ResourceSets.
  const above = isAppliedByResourceSet(helmRelease) ? applierOf(paused[0]?.object) : undefined;
  const permissionsFor = async ({ kind, namespace, path }: Applier): Promise<KubePermission[]> => {
    if (kind === "ResourceSet") return within(RESOURCE_SET_PERMISSIONS, namespace);
    const source = sourceOf(await get<Kustomization>(path), namespace);
    return [
      ...within(OWNER_PERMISSIONS, namespace),
      ...(source === undefined ? [] : within(sourcePermissions(pluralOf(source)), source.namespace)),
    ];
  };
  return (await Promise.all([...paused, ...(above ? [above] : [])].map(permissionsFor))).flat();
}

function within(all: readonly KubePermission[], namespace: string): KubePermission[] {
  return all.map((permission) => ({ ...permission, namespace }));
}
