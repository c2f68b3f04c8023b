import { CLUSTER, kubePermissions, type KubePermission } from "../../cluster/permission.ts";

const RBAC = "rbac.authorization.k8s.io";

/**
 * The permissions that delivery helm needs in place of those on HelmReleases. The first entries are for this
 * program's own API calls. The rest are for Helm to manage the chart's objects, some of which exist only in
 * standalone mode or only in HA mode.
 */
export const HELM_PERMISSIONS: readonly KubePermission[] = [
  ...kubePermissions("network", "get list", "secrets"),
  ...kubePermissions("cutover", "watch patch", "secrets"),
  ...kubePermissions("cutover", "delete", "configmaps"),
  ...kubePermissions("cutover", "get patch", "serviceaccounts"),
  ...kubePermissions("cutover", "get create patch delete", "services"),
  ...kubePermissions("cutover", "patch", "statefulsets", "apps"),
  ...kubePermissions("cutover", "get create patch delete", "poddisruptionbudgets", "policy"),
  ...kubePermissions("cutover", "get create patch delete", "roles", RBAC),
  // Helm does not change pods. But the chart's Role for the server grants these verbs, and Kubernetes only
  // lets users create a Role with permissions that they have themselves.
  ...kubePermissions("cutover", "update patch", "pods"),
  ...kubePermissions("cutover", "get create patch delete", "rolebindings", RBAC),
  ...kubePermissions("cutover", "get patch", "clusterrolebindings", RBAC).map((permission) => ({
    ...permission,
    namespace: "",
  })),
];

/**
 * The permissions to update the chart's Ingress, which changes with the values for Raft. The preflight checks
 * require them only if the release has an Ingress.
 */
export const HELM_INGRESS_PERMISSIONS: readonly KubePermission[] = kubePermissions(
  "cutover",
  "get patch",
  "ingresses",
  "networking.k8s.io",
);

/**
 * The permission with which the preflight checks detect whether k3s or RKE2 deploys the chart. It is used
 * only if there is no HelmRelease.
 */
export const TOOL_READS: readonly KubePermission[] = kubePermissions(
  "network",
  "list",
  "helmcharts",
  "helm.cattle.io",
).map((permission) => ({ ...permission, namespace: CLUSTER }));
