apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - best-practices/validate-replica-floor.yaml
