# The controllers of the cluster prod.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../../bases/infrastructure/controllers/openbao
patches:
  - path: openbao/patches/helm-release-patch.yaml
