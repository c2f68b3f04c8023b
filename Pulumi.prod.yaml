# The config for the real cluster. Advance `stage` by one stage in each pull request. `pulumi preview` checks
# whether the stage can run, and `pulumi up` runs it.
config:
  openbao-migration:stage: network
  # openbao-migration:context: my-cluster
  openbao-migration:namespace: openbao
  openbao-migration:release: openbao
  # The stack in which this migration was rehearsed. With Pulumi Cloud, write
  # ORGANIZATION/openbao-migration/dev.
  openbao-migration:rehearsal:
    stack: organization/openbao-migration/dev
  # For stage land: the local checkout of the Git repository that deploys OpenBao, and the files in it to update.
  # A server that gets the values for Raft without being migrated starts empty. So if other clusters read the
  # HelmRelease's file too, set `patch` to a file in this cluster's overlay, which then gets the values in its place.
  # openbao-migration:git:
  #   checkout: ../platform
  #   branch: openbao-raft-prod
  #   helmRelease: k8s/bases/openbao/helm-release.yaml
  #   patch: k8s/overlays/prod/openbao-patch.yaml
  #   variables: k8s/clusters/prod/bootstrap/variables-cluster-config-map.yaml
