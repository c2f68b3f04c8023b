# The variables that the others put into their manifests.
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: bootstrap
  namespace: flux-system
spec:
  interval: 60m
  retryInterval: 2m
  timeout: 5m
  prune: true
  wait: true
  path: ./k8s/clusters/local/bootstrap
  sourceRef:
    kind: GitRepository
    name: flux-system
