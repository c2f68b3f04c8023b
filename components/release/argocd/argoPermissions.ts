import type { KubeReader } from "../../cluster/kubeClient.ts";
import { kubePermissions, type KubePermission } from "../../cluster/permission.ts";
import type { ReleaseName } from "../release.ts";
import { applicationsOf } from "./argoApplications.ts";

/**
 * The permissions that delivery external needs in the namespace of each Argo CD Application that deploys the
 * server.
 */
export const ARGO_PERMISSIONS = [
  ...kubePermissions("cutover", "get patch", "applications", "argoproj.io"),
  ...kubePermissions("cutover", "get", "applicationsets", "argoproj.io"),
];

/** The permissions that delivery argocd needs in the Application's namespace. The first preview reads its owner. */
export const ARGOCD_PERMISSIONS = [
  ...kubePermissions("cutover", "get patch", "applications", "argoproj.io"),
  ...["applicationsets", "appprojects"].flatMap((kind) =>
    kubePermissions("network", "get", kind, "argoproj.io"),
  ),
];

export async function argoPermissions(
  kube: KubeReader,
  name: ReleaseName,
  permissions: readonly KubePermission[] = ARGO_PERMISSIONS,
): Promise<KubePermission[]> {
  // If the user may not list Applications, the Argo CD check reports that.
  const applications = await applicationsOf(kube, name).catch(() => []);
  const places = [...new Set(applications.flatMap(({ metadata }) => metadata?.namespace ?? []))];
  return places.flatMap((namespace) => permissions.map((permission) => ({ ...permission, namespace })));
}
