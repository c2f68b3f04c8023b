name: openbao-migration
description: Moves OpenBao on Kubernetes from one node on file storage to three nodes on Raft
runtime:
  name: nodejs
  options:
    # program.cjs runs the TypeScript of index.ts; types are checked by `npm run check`.
    typescript: false
    packagemanager: npm
main: program.cjs
# The config keys, each written `openbao-migration:KEY` in Pulumi.STACK.yaml. A description begins with the type; there is
# no `type:` member, because Pulumi would stop at the first wrong one, before the gate shows every finding at once with
# what was found and what to do. An empty default means "not set". Members and bounds: docs/config.md.
config:
  stage:
    description: "string, needed: the furthest stage to reach: network, backup, cutover, replicas, verify, land or harden"
    default: ""
  carry:
    description: "string: how the data goes over to Raft: migrate, restore, reseed or none"
    default: migrate
  snapshot:
    description: "object: the Raft snapshot of carry restore and none: file, from (source or file), maxAgeHours"
    default: {}
  reseed:
    description: "object: what fills the new store of carry reseed: jobs (kind, name, rebuilds), discard"
    default: {}
  backup:
    description: "object: file, snapshotFile: files on this machine that get a backup before and after the move"
    default: {}
  delivery:
    description: "string: who applies the chart: flux, helm (Helm itself), or external (Argo CD, k3s, Terraform, others)"
    default: flux
  context:
    description: "string: context of the kubeconfig; the current one when not set"
    default: ""
  namespace:
    description: "string: namespace of OpenBao"
    default: openbao
  release:
    description: "string: name of the release, and of the StatefulSet it renders"
    default: openbao
  helmRelease:
    description: "object: Flux's HelmRelease, if the program cannot tell it by itself: namespace, name, dependency"
    default: {}
  replicas:
    description: "integer: Raft nodes at the end: 1, 3, 5 or 7"
    default: 3
  performanceMultiplier:
    description: "integer: Raft's timing, performance_multiplier of the server config, from 1 (fastest) to 10"
    default: 1
  keySecret:
    description: "object: where the unseal key and the root token are kept: name, unsealKey (or a list, one name for each key share), rootToken"
    default:
      name: openbao-unseal
      unsealKey: unseal-key
      rootToken: root-token
  unseal:
    description: "string: who gives the key shares: secret (this program, from the key Secret) or people"
    default: secret
  unsealTimeoutSeconds:
    description: "integer: how long a step waits for people to unseal one server, in seconds, from 60 to 86400"
    default: 3600
  tokenFile:
    description: "string: file on this machine with the token, in place of the key Secret's"
    default: ""
  git:
    description: "object: the checkout that stage land writes: checkout, branch, helmRelease or values, variables, replicasVariable, talosPatch, networkPolicy, replicaFloor, keySecret, push"
    default: {}
  valuesFile:
    description: "string: without git, file that gets the values to keep in stage land"
    default: ""
  talos:
    description: "object: nodeSubnets, nodes: opens Raft in Talos' ingress firewall"
    default: {}
  tls:
    description: "object, needed for a listener with TLS: caSecret, caKey, serverName, caFile"
    default: {}
  externalSecrets:
    description: "array: ExternalSecrets that stage verify makes read again, each an object with namespace, name"
    default: []
  alerts:
    description: "object: the PrometheusRule of stage verify: enabled, labels"
    default:
      enabled: false
      labels: {}
  rollback:
    description: "boolean: true goes back without the writes on Raft; the words keep-writes and one-node go back with them"
    default: false
  cleanup:
    description: "object: fileData, name of the PersistentVolumeClaim whose kept file storage is removed after land"
    default: {}
  harden:
    description: "object: what stage harden does: seal (stanza, values), keepKeyIn, shares (pgpKeys, needed, file), rootToken, rootLeases"
    default: {}
  inventory:
    description: "object: volatile, paths that clients delete or rewrite without a version; accepted, ids of entries that they removed on purpose; namesFile, file that gets the names of entries that differ"
    default:
      volatile: []
      accepted: []
  rehearsal:
    description: "object: stack, whose evidence the gate asks for, maxAgeHours, how old it may be; or throwAway, this is the rehearsal"
    default:
      maxAgeHours: 168
  jobImage:
    description: "string: image of the Jobs, where the server's lacks find, awk and the like"
    default: ""
  jobResources:
    description: "object: requests and limits of the Jobs' containers, each with cpu, memory, ephemeral-storage"
    default: {}
  trial:
    description: "object: containers, the names of the server's sidecars and init containers that run in the trial"
    default: {}
  readTimeoutSeconds:
    description: "integer: how long the checks wait for an answer, in seconds, from 3 to 600"
    default: 30
  podTimeoutSeconds:
    description: "integer: bound of each wait for a pod, in seconds, from 10 to 3600"
    default: 300
  copyTimeoutSeconds:
    description: "integer: bound of the migrate Job, in seconds, from 30 to 86400"
    default: 3600
  waivers:
    description: "array: checks that are waived, each an object with check, reason, expires"
    default: []
