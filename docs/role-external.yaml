# The Kubernetes permissions for the user or ServiceAccount that runs Pulumi. The program needs no others, and init or
# some stage uses each of them. This file is generated from components/gate, and the rehearsal runs with these permissions.
# Replace the names that are written in capitals.
# - Only carry: reseed needs the Role openbao-raft-migration-reseed. Otherwise remove that Role and its binding.
# - The Role openbao-raft-migration-dry-runs lets the preview test the objects that the Helm values for Raft add or change.
#   Without it the preview warns, and an admission rule that rejects one of these objects is only noticed when the values
#   are applied. Its permission to patch Services also lets the program keep clients away from a sealed or restarting server.
#   Without any permission to patch StatefulSets, the machine that runs the cutover must stay connected during the outage.
# - Resource types that you may not have installed are listed too. Without the permission the API server answers 403
#   instead of 404, so the program cannot tell whether the type exists.
# - Two permissions are left out on purpose. "get nodes/proxy" would let the preview check the free space on the volumes,
#   which step file-copy measures anyway. "list persistentvolumeclaims" in all namespaces is only needed to check a Velero
#   backup by its number of snapshots.
# - Anyone with these permissions can read the unseal key and the root token, and can make Flux (if you use it) apply
#   anything. Treat them like an administrator's: use short-lived credentials, and remove the Roles after the migration.
# - Each entry of externalSecrets needs "get" and "patch" on externalsecrets in its namespace. See the end of this file.
# - This file is for delivery: external. For the other deliveries, use role.yaml or role-helm.yaml or role-argocd.yaml.
# - If you do not use Argo CD, remove the Role in the namespace argocd and its binding.
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: openbao-raft-migration
  namespace: OPENBAO-NAMESPACE
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, update]
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, create, patch, delete]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [get, create, patch, list]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch, create, delete, patch]
  - apiGroups: [""]
    resources: [namespaces, pods/log]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods/portforward]
    verbs: [get, create]
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get, patch, list]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, create, update, delete, list, watch, patch]
  - apiGroups: [""]
    resources: [services]
    verbs: [list, get]
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [list, watch, create, delete]
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    verbs: [patch]
  - apiGroups: [batch]
    resources: [cronjobs]
    verbs: [list, patch]
  - apiGroups: [""]
    resources: [persistentvolumeclaims]
    verbs: [get, list]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [list, get]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list]
  - apiGroups: [""]
    resources: [events, resourcequotas]
    verbs: [list]
  - apiGroups: [apps]
    resources: [controllerrevisions]
    verbs: [list]
  - apiGroups: [cilium.io]
    resources: [ciliumnetworkpolicies]
    verbs: [get, create, patch, list]
  - apiGroups: [monitoring.coreos.com]
    resources: [prometheusrules]
    verbs: [get, create, patch, list]
  - apiGroups: [networking.k8s.io]
    resources: [ingresses]
    verbs: [list]
  - apiGroups: [gateway.networking.k8s.io]
    resources: [httproutes, tlsroutes]
    verbs: [list]
  - apiGroups: [route.openshift.io]
    resources: [routes]
    verbs: [list]
  - apiGroups: [autoscaling]
    resources: [horizontalpodautoscalers]
    verbs: [list]
  - apiGroups: [autoscaling.k8s.io]
    resources: [verticalpodautoscalers]
    verbs: [list]
  - apiGroups: [keda.sh]
    resources: [scaledobjects]
    verbs: [list]
  - apiGroups: [monitoring.coreos.com]
    resources: [podmonitors, servicemonitors]
    verbs: [list]
  - apiGroups: [snapshot.storage.k8s.io]
    resources: [volumesnapshots]
    verbs: [list]
  - apiGroups: [k8up.io]
    resources: [schedules]
    verbs: [list]
  - apiGroups: [volsync.backube]
    resources: [replicationsources]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: openbao-raft-migration
  namespace: OPENBAO-NAMESPACE
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: openbao-raft-migration
subjects:
  - kind: User
    apiGroup: rbac.authorization.k8s.io
    name: PULUMI-USER
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: openbao-raft-migration-reseed
  namespace: OPENBAO-NAMESPACE
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [patch]
  - apiGroups: [batch]
    resources: [cronjobs, jobs]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: openbao-raft-migration-reseed
  namespace: OPENBAO-NAMESPACE
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: openbao-raft-migration-reseed
subjects:
  - kind: User
    apiGroup: rbac.authorization.k8s.io
    name: PULUMI-USER
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: openbao-raft-migration-dry-runs
  namespace: OPENBAO-NAMESPACE
rules:
  - apiGroups: [""]
    resources: [services]
    verbs: [create, patch]
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [patch]
  - apiGroups: [policy]
    resources: [poddisruptionbudgets]
    verbs: [create, patch]
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [rolebindings, roles]
    verbs: [create]
  - apiGroups: [""]
    resources: [pods]
    verbs: [update]
  - apiGroups: [networking.k8s.io]
    resources: [ingresses]
    verbs: [patch]
  - apiGroups: [gateway.networking.k8s.io]
    resources: [httproutes, tlsroutes]
    verbs: [patch]
  - apiGroups: [route.openshift.io]
    resources: [routes]
    verbs: [patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: openbao-raft-migration-dry-runs
  namespace: OPENBAO-NAMESPACE
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: openbao-raft-migration-dry-runs
subjects:
  - kind: User
    apiGroup: rbac.authorization.k8s.io
    name: PULUMI-USER
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: openbao-raft-migration
rules:
  - apiGroups: [""]
    resources: [nodes]
    verbs: [list]
  - apiGroups: [helm.cattle.io]
    resources: [helmcharts]
    verbs: [list]
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get, list]
  - apiGroups: [storage.k8s.io]
    resources: [storageclasses]
    verbs: [list]
  - apiGroups: [cilium.io]
    resources: [ciliumclusterwidenetworkpolicies]
    verbs: [list]
  - apiGroups: [argoproj.io]
    resources: [applications]
    verbs: [list]
  - apiGroups: [velero.io]
    resources: [backups, backupstoragelocations, datauploads, podvolumebackups, schedules]
    verbs: [list]
  - apiGroups: [snapshot.storage.k8s.io]
    resources: [volumesnapshotcontents]
    verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: openbao-raft-migration
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: openbao-raft-migration
subjects:
  - kind: User
    apiGroup: rbac.authorization.k8s.io
    name: PULUMI-USER
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: openbao-raft-migration
  namespace: argocd
rules:
  - apiGroups: [argoproj.io]
    resources: [applications]
    verbs: [get, patch]
  - apiGroups: [argoproj.io]
    resources: [applicationsets]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: openbao-raft-migration
  namespace: argocd
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: openbao-raft-migration
subjects:
  - kind: User
    apiGroup: rbac.authorization.k8s.io
    name: PULUMI-USER
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: openbao-raft-migration
  namespace: SAMPLE-NAMESPACE
rules:
  - apiGroups: [external-secrets.io]
    resources: [externalsecrets]
    verbs: [get, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: openbao-raft-migration
  namespace: SAMPLE-NAMESPACE
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: openbao-raft-migration
subjects:
  - kind: User
    apiGroup: rbac.authorization.k8s.io
    name: PULUMI-USER
