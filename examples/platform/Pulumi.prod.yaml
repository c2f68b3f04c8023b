config:
  openbao-migration:stage: network
  openbao-migration:namespace: openbao
  openbao-migration:release: openbao
  openbao-migration:delivery: flux
  # The server's postStart hook unseals it with this Secret. The config names the Secret, and contains no key.
  openbao-migration:keySecret:
    name: openbao-unseal
    unsealKey: unseal-key
    rootToken: root-token
  # Backups on this machine, in addition to Velero's.
  openbao-migration:backup:
    file: openbao-backup.tar.gz
    snapshotFile: openbao-backup.snap
  openbao-migration:talos:
    # The firewall rule allows Raft's ports from these subnets. Replace them with those of your nodes.
    nodeSubnets:
      - 10.0.0.0/24
    # If the firewall blocks Raft, list your nodes here. Stage network then applies the rule with talosctl.
    nodes: []
  # Stage land commits to the branch openbao-raft of this checkout. You push and merge that branch.
  openbao-migration:git:
    checkout: ../platform
    # The cluster local reads this base too, so the file is only read. All files below belong to prod alone.
    helmRelease: k8s/bases/infrastructure/controllers/openbao/helm-release.yaml
    # This Kustomize patch in prod's overlay gets the values for Raft.
    patch: k8s/providers/hetzner/infrastructure/controllers/openbao/patches/helm-release-patch.yaml
    # Flux takes the number of replicas from this ConfigMap, where it changes from 1 to 3.
    variables: k8s/clusters/prod/bootstrap/variables-cluster-config-map.yaml
    replicasVariable: openbao_replicas
    # This file is created, with the network policy that stage network has applied.
    networkPolicy: k8s/providers/hetzner/infrastructure/controllers/networkpolicy-raft.yaml
    # This Kyverno policy requires three replicas, and no longer exempts OpenBao afterwards. It is a copy of the
    # base's policy, which prod's overlay lists as a patch.
    replicaFloor: k8s/providers/hetzner/infrastructure/cluster-policies/validate-replica-floor.yaml
    # This patch gets the firewall rule, so that new nodes have it, too.
    talosPatch: talos/openbao-raft.yaml
