import type { KubePermission } from "../../components/cluster/permission.ts";
import { QUOTA_PERMISSIONS } from "../../components/gate/permissions/permissions.ts";

/** The reads of the gate that step network-probe repeats. The step does without those that are forbidden. */
export const POLICY_READS: readonly KubePermission[] = [
  ...permissions("get", "namespaces"),
  ...permissions("list", "networkpolicies", "networking.k8s.io"),
  ...permissions("list", "ciliumnetworkpolicies ciliumclusterwidenetworkpolicies", "cilium.io"),
];

/** The reads of the gate that the steps repeat around an apply of the chart. They do without those that are forbidden. */
export const ROUTE_READS: readonly KubePermission[] = [
  ...permissions("list", "ingresses", "networking.k8s.io"),
  ...permissions("list", "httproutes tlsroutes", "gateway.networking.k8s.io"),
  ...permissions("list", "routes", "route.openshift.io"),
];

/**
 * The read permissions that the gate needs in OpenBao's namespace, in addition to `PERMISSIONS`. If one is
 * missing, the checks that depend on it report "unknown" and block the run. Resource types that may not be
 * installed are listed too, because without the permission the API server answers 403 instead of 404 (F59).
 */
export const NAMESPACE_READS: readonly KubePermission[] = [
  ...permissions("get", "namespaces"),
  ...permissions("list", "services persistentvolumeclaims"),
  ...QUOTA_PERMISSIONS,
  ...permissions("list", "networkpolicies", "networking.k8s.io"),
  ...ROUTE_READS,
  ...permissions("list", "ciliumnetworkpolicies", "cilium.io"),
  ...permissions("list", "horizontalpodautoscalers", "autoscaling"),
  ...permissions("list", "verticalpodautoscalers", "autoscaling.k8s.io"),
  ...permissions("list", "scaledobjects", "keda.sh"),
  ...permissions("list", "prometheusrules", "monitoring.coreos.com"),
  // Without these two, the gate only warns that it could not read the monitors.
  ...permissions("list", "servicemonitors podmonitors", "monitoring.coreos.com"),
  ...permissions("list", "volumesnapshots", "snapshot.storage.k8s.io"),
  // These two are optional. Without them, check volume-users knows backup tools only by their annotations.
  ...permissions("list", "schedules", "k8up.io"),
  ...permissions("list", "replicationsources", "volsync.backube"),
];

/** The permission that the `init` command needs to find the server in the namespace that `--namespace` names. */
export const INIT_READS: readonly KubePermission[] = permissions("list", "statefulsets", "apps");

/**
 * The permission to set the pod label that keeps routes pointing at the server until the cutover stops it.
 * Check clients-served requires it if a route depends on that label.
 */
export const LABEL_PERMISSIONS: readonly KubePermission[] = permissions("patch", "pods");

/**
 * The permissions for dry runs of the objects that the Helm values for Raft add or change. RBAC does not
 * distinguish a dry run from a real write, so they are in a separate Role. Without them the gate only warns.
 */
export const DRY_RUN_PERMISSIONS: readonly KubePermission[] = [
  ...permissions("create", "services"),
  ...permissions("patch", "services"),
  ...permissions("patch", "statefulsets", "apps"),
  ...permissions("create", "poddisruptionbudgets", "policy"),
  ...permissions("patch", "poddisruptionbudgets", "policy"),
  ...permissions("create", "roles rolebindings", "rbac.authorization.k8s.io"),
  ...permissions("update", "pods"),
  ...permissions("patch", "ingresses", "networking.k8s.io"),
  ...permissions("patch", "httproutes tlsroutes", "gateway.networking.k8s.io"),
  ...permissions("patch", "routes", "route.openshift.io"),
];

/**
 * Optional read permissions in the namespace of Flux's Kustomizations. Without them the gate knows less, but
 * no check blocks the run.
 */
export const CONTROLLER_READS: readonly KubePermission[] = [
  ...permissions("get", "helmcharts", "source.toolkit.fluxcd.io"),
  ...permissions("get", "deployments", "apps"),
];

/** The read permissions that the gate needs across all namespaces, or for cluster-scoped objects. */
export const CLUSTER_READS: readonly KubePermission[] = [
  ...permissions("get", "persistentvolumes"),
  ...permissions("list", "persistentvolumes"),
  ...permissions("list", "storageclasses", "storage.k8s.io"),
  ...permissions("list", "ciliumclusterwidenetworkpolicies", "cilium.io"),
  ...permissions("list", "applications", "argoproj.io"),
  ...permissions("list", "backups backupstoragelocations podvolumebackups datauploads", "velero.io"),
  // This one is optional. Without it, check volume-users does not know which audit claims Velero selects.
  ...permissions("list", "schedules", "velero.io"),
  ...permissions("list", "volumesnapshotcontents", "snapshot.storage.k8s.io"),
];

/**
 * Read permissions that the gate can use, but that the Role deliberately omits. `nodes/proxy` gives access to
 * every container of a node. Without it, check data-room cannot see the free space on the volumes, and step
 * file-copy measures it instead. Without listing the claims of all namespaces, the gate cannot conclude from
 * the number of snapshots that a Velero backup is complete. Without listing the workloads of all namespaces, it
 * looks for unsealers only in OpenBao's namespace, and says so. Without listing OpenEBS's volumes, it judges by
 * their StorageClass whether a second pod can mount them. Without the EndpointSlice of the API server, it does not know
 * on which port that server listens, and leaves the question to step network-probe. Without listing the Kustomizations
 * of all namespaces, it looks for other readers of a file in Git only among those beside the release's own. Without
 * listing the Prometheus Operator's objects of all namespaces, it finds only the monitors in OpenBao's namespace, and does
 * not know whether a Prometheus loads the alerts. Without the ConfigMaps of kube-system, it does not recognise the Cluster
 * Autoscaler.
 */
export const SPARED_READS: readonly KubePermission[] = [
  ...permissions("get", "nodes/proxy configmaps"),
  ...permissions("list", "persistentvolumeclaims pods"),
  ...permissions("list", "cronjobs jobs", "batch"),
  ...permissions("list", "deployments statefulsets daemonsets", "apps"),
  ...permissions("list", "zfsvolumes", "zfs.openebs.io"),
  ...permissions("list", "lvmvolumes", "local.openebs.io"),
  ...permissions("get", "endpointslices", "discovery.k8s.io"),
  ...permissions("list", "kustomizations", "kustomize.toolkit.fluxcd.io"),
  ...permissions("list", "servicemonitors podmonitors prometheuses", "monitoring.coreos.com"),
];

function permissions(verb: string, resources: string, group = ""): KubePermission[] {
  return resources.split(" ").map((name) => {
    const [resource = "", subresource] = name.split("/");
    return { stage: "network", verb, group, resource, ...(subresource !== undefined && { subresource }) };
  });
}
