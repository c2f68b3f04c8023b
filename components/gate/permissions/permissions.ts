import type { Stage } from "../../config/configSchema.ts";
import { CLUSTER, kubePermissions, type KubePermission } from "../../cluster/permission.ts";

/**
 * The exact Kubernetes permissions that the stages use. The preview checks them, so that a missing permission
 * is not discovered in the middle of the cutover (F59).
 */
export const PERMISSIONS: readonly KubePermission[] = [
  ...kubePermissions("network", "get create update", "leases", "coordination.k8s.io"),
  ...kubePermissions("network", "get create patch", "configmaps"),
  ...kubePermissions("network", "get create patch", "networkpolicies", "networking.k8s.io"),
  ...kubePermissions("network", "get list watch create delete", "pods"),
  ...kubePermissions("network", "get", "pods/log"),
  // A port-forward over a WebSocket needs get. From Kubernetes 1.35 on, the API server also requires create.
  ...kubePermissions("network", "get create", "pods/portforward"),
  ...kubePermissions("network", "get", "statefulsets", "apps"),
  ...kubePermissions("network", "list", "nodes").map((permission) => ({ ...permission, namespace: CLUSTER })),
  ...kubePermissions("backup", "get create update delete", "secrets"),
  // The Services are listed so that the trial migration's pod gets no labels that a Service selects.
  ...kubePermissions("backup", "list", "services"),
  ...kubePermissions("backup", "list watch create delete", "jobs", "batch"),
  ...kubePermissions("cutover", "patch", "statefulsets/scale", "apps"),
  ...kubePermissions("cutover", "list patch", "cronjobs", "batch"),
  // A rollback reads the followers' PersistentVolumeClaims. The permission is listed under the cutover, so
  // that a rollback needs no additional permissions.
  ...kubePermissions("cutover", "get list", "persistentvolumeclaims"),
  ...kubePermissions("replicas", "list", "poddisruptionbudgets", "policy"),
  ...kubePermissions("verify", "list", "endpointslices", "discovery.k8s.io"),
  // Helm's release record is a Secret that is found by its labels, which needs list.
  ...kubePermissions("cutover", "list", "secrets"),
  ...kubePermissions("cutover", "get", "services"),
  ...kubePermissions("cutover", "get", "poddisruptionbudgets", "policy"),
];

/**
 * Optional permissions that let the diagnosis say why a pod does not start, and which version ran before an
 * update. The preflight gate does not require them, but the diagnosis is less exact without them.
 */
export const DIAGNOSIS_PERMISSIONS: readonly KubePermission[] = [
  ...kubePermissions("network", "list", "events"),
  ...kubePermissions("network", "list", "controllerrevisions", "apps"),
];

/** The optional permission that saves the steps some dry runs in a namespace without a ResourceQuota. */
export const QUOTA_PERMISSIONS: readonly KubePermission[] = kubePermissions(
  "network",
  "list",
  "resourcequotas",
);

/** A rollback needs the same permissions as the stages up to this one. */
export const ROLLBACK_PERMISSIONS_STAGE: Stage = "cutover";

/** The additional permissions for a migration method that creates new keys (reseed). */
export const RESEED_PERMISSIONS: readonly KubePermission[] = [
  ...kubePermissions("cutover", "patch", "secrets"),
  ...kubePermissions("cutover", "get", "jobs", "batch"),
  ...kubePermissions("cutover", "get", "cronjobs", "batch"),
];
