# The config for the rehearsal. `npm run rehearse` takes this stack through every stage on a throw-away
# cluster.
config:
  openbao-migration:stage: network
  openbao-migration:namespace: openbao
  openbao-migration:release: openbao
  # This stack is itself the rehearsal, so it needs no evidence of one. The gate also requires the label
  # openbao-raft-migration/rehearsal=true on the namespace.
  openbao-migration:rehearsal:
    throwAway: true
  # If this installation is deployed from production's Git repository, its values for Raft must go into a file that
  # production does not read. Otherwise production's next pod starts empty.
  # openbao-migration:git:
  #   checkout: ../platform
  #   branch: openbao-raft-dev
  #   helmRelease: k8s/bases/openbao/helm-release.yaml
  #   patch: k8s/overlays/dev/openbao-patch.yaml
