apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - bootstrap-flux-kustomization.yaml
  - infrastructure-controllers-flux-kustomization.yaml
