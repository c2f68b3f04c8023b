apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: infrastructure-controllers
  namespace: flux-system
spec:
  dependsOn:
    - name: bootstrap
  interval: 60m
  retryInterval: 2m
  timeout: 20m
  prune: true
  wait: true
  # Immutable fields are changed by deleting the object and making it anew.
  force: true
  path: ./k8s/providers/hetzner/infrastructure/controllers
  sourceRef:
    kind: GitRepository
    name: flux-system
  postBuild:
    substituteFrom:
      - kind: ConfigMap
        name: variables-cluster
