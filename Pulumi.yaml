name: openbao-migration
description: Migrates OpenBao on Kubernetes from one server to three nodes on Raft
runtime:
  name: nodejs
  options:
    # The file that `main` names loads index.ts, so Pulumi compiles nothing.
    typescript: false
    packagemanager: npm
main: program.mjs
# The config keys. In Pulumi.STACK.yaml, each is written as `openbao-migration:KEY`. Each description begins
# with the key's type. There is no `type:` member, because Pulumi would stop at the first value of a wrong
# type, before the gate can report all errors at once with their remedies. An empty default means "not set".
# docs/config.md describes the members and limits of each key.
config:
  stage:
    description: "string, needed: the migration runs up to and including this stage: network, backup, cutover, replicas, verify, land or harden"
    default: ""
  carry:
    description: "string: the migration method, which is how the data gets into the Raft cluster: migrate, restore, reseed or none"
    default: migrate
  snapshot:
    description: "object: the Raft snapshot that carry restore restores, or that carry none saves as a backup. Members: file, from, maxAgeHours"
    default: {}
  reseed:
    description: "object: with carry reseed, the Jobs that fill the new OpenBao, and the paths that may be lost. Members: jobs, discard"
    default: {}
  backup:
    description: "object: backup files on this machine, taken before and after the migration. Members: file, snapshotFile"
    default: {}
  delivery:
    description: "string: the tool that deploys the Helm chart: flux, helm, argocd, or external (k3s, Terraform, others)"
    default: flux
  context:
    description: "string: the kubeconfig context of the cluster; the current context if not set"
    default: ""
  namespace:
    description: "string: the Kubernetes namespace in which OpenBao runs"
    default: openbao
  namespaceUid:
    description: "string: the uid of that namespace, which init records; no key or token is sent to a namespace with another uid; default: the uid in the stack's last update"
    default: ""
  release:
    description: "string: name of OpenBao's StatefulSet, or of the Helm release that creates it"
    default: openbao
  helmRelease:
    description: "object: OpenBao's Flux HelmRelease, if the program cannot detect it. Members: namespace, name, dependency"
    default: {}
  replicas:
    description: "integer: number of Raft nodes after the migration: 1, 3, 5 or 7"
    default: 3
  keepServices:
    description: "boolean: true leaves publishNotReadyAddresses of the chart's Services as it is, so that clients and unsealers can still reach a sealed server"
    default: false
  standbyReads:
    description: "boolean: true leaves disable_standby_reads out of the server config. From OpenBao 2.5 on, standbys then answer reads themselves, and a client can miss its own latest writes"
    default: false
  keepCache:
    description: "boolean: true leaves disable_cache out of the server config. Requests then take less CPU, but one failed request can lose a transit key"
    default: false
  performanceMultiplier:
    description: "integer: performance_multiplier in the server config, which scales Raft's timeouts, from 1 (fastest) to 10"
    default: 1
  keySecret:
    description: "object: the Kubernetes Secret that contains the unseal key and the root token. Members: name, unsealKey (one key of the Secret, or a list with one for each key share), rootToken"
    default:
      name: openbao-unseal
      unsealKey: unseal-key
      rootToken: root-token
  unseal:
    description: "string: who unseals the servers: secret (this program, with the keys in keySecret or keyFile) or people (key holders type their key shares)"
    default: secret
  unsealTimeoutSeconds:
    description: "integer: how long a step or a command waits for the key holders to unseal one server, in seconds, from 60 to 86400"
    default: 3600
  keyFile:
    description: "string: file on this machine with the output of bao operator init, or with the key shares; the program unseals with it instead of keySecret, and uses its root token if there is no other"
    default: ""
  tokenFile:
    description: "string: file on this machine that contains the OpenBao token; it is used instead of the token in keySecret"
    default: ""
  git:
    description: "object: the Git checkout to which stage land commits the final Helm values. Members: checkout, branch, helmRelease or values or application, patch, variables, replicasVariable, talosPatch, networkPolicy, replicaFloor, keySecret, push"
    default: {}
  valuesFile:
    description: "string: file to which stage land writes the final Helm values, or with delivery external the values that a step asks for; only if git is not set"
    default: ""
  talos:
    description: "object: allows Raft traffic in the ingress firewall of Talos nodes. Members: nodeSubnets, nodes"
    default: {}
  tls:
    description: "object, needed for a listener with TLS: how to verify the listener's certificate. Members: caSecret, caKey, serverName, caFile"
    default: {}
  externalSecrets:
    description: "array: ExternalSecrets that stage verify forces to refresh from OpenBao. Members of each: namespace, name"
    default: []
  alerts:
    description: "object: Prometheus alerts for the Raft cluster, which stage verify can create as a PrometheusRule. Members: enabled, labels"
    default:
      enabled: false
      labels: {}
  rollback:
    description: "boolean: true rolls the migration back and keeps every write; the other values are keep-writes, one-node and discard-writes"
    default: false
  cleanup:
    description: "object: deletes the old file storage after stage land. Member: fileData, the name of the PersistentVolumeClaim that contains it"
    default: {}
  harden:
    description: "object: settings of stage harden, which replaces the stored unseal key and can revoke the root token. Members: seal, shares, keepKeyIn, rootToken, rootLeases"
    default: {}
  inventory:
    description: "object: how the content comparison treats changes that clients make during the migration. Members: strict, volatile, accepted, namesFile"
    default:
      volatile: []
      accepted: []
  rehearsal:
    description: "object: which stack rehearsed this migration and how long ago it may have done so, or that this stack is itself the rehearsal. Members: stack, maxAgeHours, throwAway"
    default:
      maxAgeHours: 168
  jobImage:
    description: "string: container image for the program's Jobs and for the init container that copies the data, if the server's image lacks a shell, awk, grep or sed"
    default: ""
  jobResources:
    description: "object: resources for the program's Jobs and for the init container that copies the data. Members: requests and limits, each with cpu, memory, ephemeral-storage"
    default: {}
  trial:
    description: "object: settings of the trial migration. Member: containers, the server's sidecars and init containers that also run in the trial"
    default: {}
  readTimeoutSeconds:
    description: "integer: how long the checks wait for an answer, in seconds, from 3 to 600"
    default: 30
  podTimeoutSeconds:
    description: "integer: timeout of each wait for a pod, for Raft, or for the tool that deploys the chart, in seconds, from 10 to 3600"
    default: 300
  copyTimeoutSeconds:
    description: "integer: timeout of each copy of the data, each transfer of a Raft snapshot, and each reading under a rate limit quota, in seconds, from 30 to 86400"
    default: 3600
  discardEdits:
    description: "array: ids of the edits of the chart's live objects that the migration may undo"
    default: []
  waivers:
    description: "array: checks whose failure you accept. Members of each: check, reason, expires"
    default: []
