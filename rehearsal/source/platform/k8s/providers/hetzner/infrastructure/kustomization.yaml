# The policies of the cluster prod. No Flux Kustomization applies them here, because the rehearsal has no Kyverno.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../../bases/infrastructure/cluster-policies
patches:
  - path: cluster-policies/validate-replica-floor.yaml
