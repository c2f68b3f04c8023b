import type { KubeObject } from "../../cluster/kubeObject";

const RBAC = "rbac.authorization.k8s.io";

/** Returns the kinds and names of the chart's objects that exist only on Raft. */
export function addedObjects(release: string): KubeObject[] {
  const rows = [
    ["policy/v1", "PodDisruptionBudget", ""],
    [`${RBAC}/v1`, "Role", "-discovery-role"],
    [`${RBAC}/v1`, "RoleBinding", "-discovery-rolebinding"],
    ["v1", "Service", "-active"],
    ["v1", "Service", "-standby"],
  ] as const;
  return rows.map(([apiVersion, kind, suffix]) => ({
    apiVersion,
    kind,
    metadata: { name: `${release}${suffix}` },
  }));
}
