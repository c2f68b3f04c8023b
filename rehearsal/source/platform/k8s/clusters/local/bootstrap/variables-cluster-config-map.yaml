# Values that Flux puts into the manifests of this cluster (postBuild.substituteFrom).
apiVersion: v1
kind: ConfigMap
metadata:
  name: variables-cluster
  namespace: flux-system
data:
  cluster_name: local
  domain: local.rehearsal.example
