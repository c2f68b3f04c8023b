// What each step writes into the journal, as `observed`. The journal outlives the program, so a field keeps its name and
// its meaning. No field holds a secret.
import type { WayBack } from "../config/wayBack";

/**
 * The fields of a step's entries. Each is optional: an entry of another beat, or of an earlier release, lacks it.
 * Of a step whose id is only known at run time no field can be read.
 */
export type Facts<S extends string> = S extends StepId ? Readonly<Partial<EveryStep & StepFacts[S]>> : object;

export type StepId = keyof StepFacts;

/** The fields that any step may write. */
export interface EveryStep {
  /** Why there was nothing to do. */
  note?: string;
  /** The message of a refusal or a failure. */
  why?: string;
  /** The step waits for people to change their values. */
  asked?: "set" | "undo";
  /** Git would have undone the move, so Flux was paused again. */
  pausedAgain?: boolean;
}

interface StepFacts {
  "talos-firewall": { firewalls: Readonly<Record<string, string>> };
  "network-probe": {
    proof: string;
    ready: number;
    ports: readonly number[];
    connections: number;
    nodes: readonly string[];
    named: readonly string[];
    api: readonly string[];
  };

  "inventory-backup": Inventory;
  "file-copy": OnNode & Manifest & FileCounts;
  "key-proof": KeyProof;
  trial: Trial;
  "backup-file": KeptFile & Manifest;
  snapshot: Snapshot & { from: string; clock: string; seconds: number } & RaftNode;
  "reseed-check-backup": ReseedCheck;

  pause: Pause & { suspended: boolean };
  "inventory-cutover": Inventory;
  "key-proof-cutover": KeyProof;
  "trial-cutover": Trial;
  "reseed-check": ReseedCheck;
  "ask-raft-values": OnNode & Values & { moved: boolean };
  stop: OnNode & {
    replicas: number;
    /** The uid of the Job of step carry, where that was started before the stop. */
    waitingJob: string;
  };
  carry: Manifest & Generation & Copied & Repair & { keptDown: boolean };
  "final-snapshot": Snapshot & Generation;
  "set-aside": { storage: Storage; moved: number; files: number; bytes: number; keyCopy: string };
  flip: Values;
  roll: OnNode & { old: boolean; replicas: number; revision: string; storageType: string };
  restore: EmptyStore & { claim: string; sending: string; file: string; sha256: string };
  init: EmptyStore & ProvenKey & { keys: string; oldKeys: string };
  "git-keys": GitKeys;
  "unseal-0": { sealed: boolean; threshold: number; clusterId: string; peers: readonly object[] };
  "fence-file-storage": OnNode & { fenced: boolean };
  "compare-cutover": Comparison;
  "inventory-restored": Inventory;
  "reseed-jobs": {
    /** How many are due, before the act; then the names of all. */ jobs: number | readonly string[];
  };
  "inventory-reseeded": Inventory;

  "ask-replicas": { replicas: number };
  [follower: `follower-${number}`]: {
    replicas: number;
    voter: string | true;
    member: string;
    clusterId: string;
  };
  "apply-replicas": {
    replicas: number;
    peers: readonly object[];
    leader: string;
    podDisruptionBudget: string;
  };

  "compare-verify": Comparison;
  "failover-drill": Failover & { leader: string; voters: number; clusterId: string };
  "restart-nodes": Restart;
  "compare-restarted": Comparison;
  "external-secrets": { refreshed: readonly string[] };
  services: Volumes & { activeService: string; endpoints: readonly string[]; replicas: number };
  "snapshot-drill": Drill;
  /** No step of the plan: the command `snapshot` writes it. */
  "snapshot-command": Drill;

  "git-keys-land": GitKeys;
  "land-git": {
    values: string;
    branch: string;
    commits: readonly string[];
    head: string;
    evidence: string;
    pushed: boolean;
  };
  resume: { pods: PodIdentities; revision: number; chart: string; suspended: boolean; replicas: number };
  "zero-drift": {
    /** The pods before the act; then in words whether they are the same. */
    pods: PodIdentities | string;
    values: string;
    besides: readonly string[];
    commit: string;
    revision: number;
    chart: string;
    digest: string;
    objects: readonly string[];
    notCompared: readonly string[];
    differ: number;
    ranAgain: boolean;
  };
  /** Only earlier releases wrote `obstacles`: what they knew to stand in the way of OpenBao 2.7. */
  ending: { removedJobs: number; obstacles: readonly string[]; lines: readonly string[] };

  "inventory-harden": Inventory;
  "seal-values": { lack: string; seal: string };
  "seal-migration": { seals: Readonly<Record<string, string>> };
  "harden-shares": { shares: number; needed: number };
  "restart-sealed": Restart;
  "rotate-key": { term: number };
  "compare-hardened": Comparison;
  "remove-old-key": { holders: readonly string[] };
  "revoke-root-token": { voters: number; revoked: boolean; found: string };

  "cleanup-file-data": { claim: string; removed: number; kept: number };

  "rollback-begin": Pause & { begun: boolean; flipped: boolean; fileDataAsOf: string; way: WayBack };
  "rollback-inventory": { entries: number };
  "rollback-trial": { entries: number; bytes: number; equal: number; tables: number; onDisk: boolean };
  "rollback-one-voter": { voters: number; leader: string };
  "rollback-one-node": { replicas: number; peers: number };
  "rollback-ask-values": OnNode & Values;
  "rollback-key": OnNode & { keys: string; terms: number };
  "rollback-stop": OnNode & { pods: readonly (string | undefined)[]; replicas: number };
  "rollback-swap": RaftAside &
    Repair & {
      /** Empty entries of the file storage that no verified copy has. */
      emptyEntries: number;
      keepsWrites: boolean;
      /** How many entries came back from Raft; absent where the old file storage serves again. */
      kept: number;
    };
  "rollback-init": { keyCopy: string; claim: string };
  "rollback-values": Values;
  "rollback-unseal": { phase: string; sealed: boolean; storageType: string; clusterId: string };
  "rollback-compare": Comparison & {
    fileDataAsOf: string;
    leftBehind: { entries: number; newerVersions: number };
  };
  "rollback-resume": { suspended: boolean; git: string };
  [follower: `rollback-set-aside-${number}`]: RaftAside & { claim: string; claimUid: string };
  "rollback-flux": { suspended: boolean; git: string };

  [stage: `passed-${string}`]: Evidence & { evidence: "none" };
}

type Storage = "file" | "raft";
/** Server pods by name, each as uid and restart count. */
export type PodIdentities = Readonly<Record<string, string>>;
/** The node of openbao-0. */
type OnNode = { node: string };
/** Of the StatefulSet: each scaling counts it up. */
type Generation = { generation: number };
type Values = { rendered: Storage; replicas: number; flipped: boolean };
type Inventory = { entries: number; clusterId: string; version: string };
type Manifest = { entries: number; manifest: string };
/** A file on the machine that ran the step, as the user has named it. */
type KeptFile = { file: string; sha256: string; bytes: number };
/** `image` is the one that the drill has tried in place of the server's. */
type Drill = KeptFile & { image: string; index: number; equal: number; notCompared: number };
type FileCounts = { bytes: number; largest: number; zeroByte: number; temp: number };
/** `tables` and `keyrings` count the entries that Raft has from the trial, beyond those of the file storage. */
type Copied = { copied: number; tables: number; keyrings: number; copySeconds: number; seconds: number };
/** Damaged entries of the old file storage: how many a Job has restored, and how many it could not. */
type Repair = { restoredEntries: number; damagedEntries: number };
type RaftAside = { aside: string; moved: number; manifest: string };
type RaftNode = { nodeId: string; address: string; peers: number };
type ReseedCheck = { rebuilt: number; discarded: number; uncovered: number };
type Failover = { from: string; to: string; seconds: number; attempts: number };
type Restart = { pods: PodIdentities; restarted: number; outageSeconds: number };
type Volumes = Record<"auditVolumes" | "dataVolumes", string | readonly string[]>;
type Evidence = { runId: string; passedAt: string; planDigest: string; plan: object; link: string };

/** A key's fingerprint for one store, and the Secret that has a copy of the key. */
type ProvenKey = { store: string; fingerprint: string; keyCopy: string };
/** The store's root key, mount tables and version. `opener` is absent where the key Secret unseals it. */
type TestedStore = { store: string; mounts: string; version: string; opener: "secret" | "people" | "itself" };

interface KeyProof extends OnNode, ProvenKey, TestedStore {
  largest: number;
  seal: string;
  terms: number;
  secretVersion: string;
}

interface Trial extends OnNode, TestedStore {
  entries: number;
  /** How many mount tables had to be repaired. */
  repaired: number;
  /** How many entries differ on any copy, moved or not. */
  shutIn: number;
  onDisk: boolean;
}

interface Snapshot extends ProvenKey {
  file: string;
  sha256: string;
  bytes: number;
  stateBytes: number;
  index: number;
  term: number;
  createdAt: string;
  nodes: readonly string[];
  keyProved: boolean;
}

interface Pause {
  /** What each writer said before the pause, by its API path. */
  before: Readonly<Record<string, { readonly suspend?: boolean; readonly reconcile?: string }>>;
  helmRelease: string;
  kustomization: string | null;
  cronJobs: readonly (string | undefined)[];
}

interface EmptyStore extends OnNode {
  replicas: number;
  initialized: boolean;
  /** The StatefulSet's uid and generation when the removal of a store without keys began. */
  emptying: string;
  aside: string;
  clusterId: string;
}

interface GitKeys {
  copy: string;
  /** Digest of a file that is about to be committed. */
  ciphertext: string;
  fingerprint: string;
  file: string;
  branch: string;
  sha256: string;
  recipients: number;
  compared: boolean;
}

type Difference = "equal" | "decrypted" | "newer" | "changed" | "added" | "lost" | "regressed" | "excused";
type Counted = `${"tokens" | "leases"}${"Before" | "After"}` | `${"entries" | "mounts"}NotCompared`;

interface Comparison extends Record<Difference | Counted, number> {
  typesNotCompared: string;
  sameDigest: boolean;
  digestBefore: string;
  digestAfter: string;
  warnings: readonly string[];
}
