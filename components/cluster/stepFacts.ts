// The types of the registry of steps: which steps exist, and which fields each of them writes into the journal as `observed`.
// The journal outlives the program, so a field keeps its name and its meaning. No field contains a secret.

/**
 * All steps, by their ids. Each step's file adds its own entry with `declare module`, which TypeScript merges into this
 * interface. An entry has two parts: `file` is the base name of the step's file, and `facts` has the fields of its journal
 * entries. An id that ends with `-N` stands for one step per follower.
 *
 * The types that this file exports are in scope inside such a `declare module` block, without an import.
 */
export interface StepRegistry {
  /**
   * The commands `snapshot` and `restart` write this journal entry. It has no step file, so the list of steps
   * (run/plan.ts) cannot name it. `oldPods` has the uids of the pods that `restart` was about to upgrade.
   */
  "snapshot-command": { file: never; facts: Drill & { oldPods: readonly string[]; storeUse: StoreUse } };
}

/** The journal fields of each step, by the id that the journal has: `follower-N` becomes `follower-1` and so on. */
type StepFacts = {
  [
    Id in keyof StepRegistry as Id extends `${infer Name}-N` ? `${Name}-${number}` : Id
  ]: StepRegistry[Id]["facts"];
};

export type StepId = keyof StepFacts;

/**
 * The fields of a step's journal entries. Every field is optional, because it may be missing from an entry of
 * another phase of the step, or from an entry that an earlier release wrote. If the step's id is only known
 * at run time, the type has no fields.
 */
export type Facts<S extends string> = S extends StepId ? Readonly<Partial<EveryStep & StepFacts[S]>> : object;

/** The fields that any step may write. */
export interface EveryStep {
  /** The reason why the step had nothing to do. */
  note?: string;
  /** The message of a refusal or a failure. It is for people, and no decision reads it. */
  why?: string;
  /** The code of a refusal. */
  hazard?: string;
  /** True if a rollback could not copy the data back, and the server is available on Raft again. */
  restartedOnRaft?: boolean;
  /** The differences that a refusal of stage land has shown, and that the next run therefore accepts. */
  reported?: readonly ReportedDrift[];
  podsChanged?: boolean;
  chartChanged?: boolean;
  /**
   * Set while the step waits for the user to apply the migration's Helm values ("set"), to remove them
   * ("undo"), or to supply a token ("token").
   */
  asked?: "set" | "undo" | "token";
  /** Set in a "refused" entry if the step only waits for the user to merge Helm values. */
  merge?: MergeRequest;
  /** True if the step suspended Flux again, because the values in Git would have undone the migration. */
  pausedAgain?: boolean;
  /** Why the step that has ended an outage could not confirm that the Services route to the server. */
  notRouted?: string;
  /** In a refusal, the number of storage entries that would not open on Raft. Step stop can repeat the trial that finds them. */
  unopened?: number;
  /** In a refusal, the server on which mounts are dead that have worked before, and the ids of these mounts. */
  deadOn?: string;
  deadMounts?: readonly string[];
}

// The types below are groups of fields that several steps share.

/** The stage whose Helm values have to be merged, and the remote of the checkout, if there is one. */
export type MergeRequest = { readonly stage: "land" | "harden"; readonly remote?: string };
/** "file" stands for the old store, whatever its kind. */
export type Storage = "file" | "raft";
/** Maps the name of each server pod to its uid and restart count, so that a restart can be detected. */
export type PodIdentities = Readonly<Record<string, string>>;
/** The Kubernetes node that openbao-0 runs on. */
export type OnNode = { node: string };
/** The StatefulSet's `metadata.generation`, which increases every time it is scaled. */
export type Generation = { generation: number };
export type Values = { rendered: Storage; replicas: number; flipped: boolean };
export type Inventory = { entries: number; clusterId: string; version: string };
/** Digests of the old store's writes of identity token issuers, separated by commas. It is empty if there are none. */
export type IssuerFiles = { issuerFiles: string };
export type Manifest = { entries: number; manifest: string };
/** A file on the machine that ran the step. `file` is the path as the user gave it. */
export type LocalBackupFile = { file: string; sha256: string; bytes: number };
/**
 * The result of a test restore of a snapshot. `image` is the image that was tested in place of the server's
 * image.
 */
/** Some mounts: how many they are, and the paths of the first few, with their namespaces. */
export type MountSample = { readonly count: number; readonly mounts: readonly string[] };
/** What a store uses that an upgrade to OpenBao 2.7 affects. */
export type StoreUse = {
  /** The mounts that run a built-in plugin that 2.7 no longer has. */
  readonly removedMounts: MountSample;
  readonly kubernetesAuth: MountSample;
  /** Absent if the token may not read the audit devices. */
  readonly audit?: {
    /** The devices with the format jsonx, which 2.5 has removed. */
    readonly jsonx: MountSample;
    readonly filesOnImageVolumes: readonly string[];
  };
};
export type Drill = LocalBackupFile & {
  image: string;
  index: number;
  equal: number;
  notCompared: number;
  lost: number;
};
/**
 * The numbers of damaged entries in the old store that a Job has restored, and that it could not
 * restore.
 */
export type Repair = { restoredEntries: number; damagedEntries: number; superseded: boolean };
export type RaftAside = { aside: string; moved: number; manifest: string };
export interface Restart {
  pods: PodIdentities;
  restarted: number;
  outageSeconds: number;
  /** The number of nodes. It is absent if all of them were restarted. */
  nodes: number;
  /** Why the other nodes were not restarted. */
  whyNotRestarted: string;
}

/**
 * The fingerprint of the unseal key that was tested on a store, and the name of the Secret that contains a
 * backup copy of that key.
 */
export type ProvenKey = { store: string; fingerprint: string; keyCopy: string };
/** Identifies the store that was tested, by its root key, its mount tables and the OpenBao version. */
export type TestedStore = {
  store: string;
  mounts: string;
  version: string;
  /** The unseal method, under the name that journals store. It is absent if the key Secret unseals the store. */
  opener: "secret" | "people" | "itself";
};

export interface Snapshot extends ProvenKey {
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

export interface Pause {
  /**
   * The suspend and reconcile settings that each object had before this program suspended it, by the object's
   * API path.
   */
  before: Readonly<
    Record<
      string,
      { readonly suspend?: boolean; readonly reconcile?: string; readonly operatorReconcile?: string }
    >
  >;
  helmRelease: string;
  kustomization: string | null;
  cronJobs: readonly (string | undefined)[];
}

export interface EmptyStore extends OnNode {
  replicas: number;
  initialized: boolean;
  /**
   * The StatefulSet's uid and generation at the time when the step began to remove a store whose keys were
   * lost.
   */
  emptying: string;
  aside: string;
  clusterId: string;
}

/** What a comparison could not cover. */
export interface NotCompared {
  /** The number of items that could not be read. */
  entriesNotCompared: number;
  /** The number of items of which only the existence was compared. */
  byNameOnly: number;
  /** True if that is because the store is large, and only a sample of each mount's secrets was read. */
  sampled: boolean;
  /** In the rollback of a large store, the trial leaves those items for the comparison afterwards, which reads each of them. */
  outsideSample: "read-later" | "read";
  mountsNotCompared: number;
  typesNotCompared: string;
}

/**
 * The result of comparing a trial copy. `excused` counts the differences that the migration has not caused, or
 * that the config allows.
 */
export type TrialComparison = NotCompared & { compared: number; lost: number; excused: number };

/** The result of opening the storage entries on a test server. Releases up to 1.3.0 did not open them. */
export interface EntryProof {
  opened: number;
  /** The number of entries that do not open, and whose loss the user has accepted. */
  givenUp: number;
}

type Difference = "equal" | "decrypted" | "newer" | "changed" | "added" | "lost" | "regressed" | "excused";
type Counted = `${"tokens" | "leases"}${"Before" | "After"}`;

export interface Comparison extends NotCompared, Record<Difference | Counted, number> {
  /**
   * The number of missing items that clients may have deleted. It is absent in a strict comparison, which counts them as
   * lost.
   */
  deleted: number;
  /** True if values were not compared, because the run had neither the token nor the unseal key of the inventory. */
  wasLocked: boolean;
  sameDigest: boolean;
  digestBefore: string;
  digestAfter: string;
  warnings: readonly string[];
}

export type ReportedDrift = Readonly<Record<"object" | "field" | "how", string>>;
