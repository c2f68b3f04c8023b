import { MEMORY_LIMIT_BYTES, type NodeJob, type ServerVolume } from "./nodeJob.ts";
import type { UnsealMethod } from "../openbao/keys/unsealMethod.ts";
import type { Facts } from "../run/step.ts";
import type { StepInput } from "../run/stepInput.ts";
import type { SourceStore } from "../sources/sourceKind.ts";
import { sourceKind } from "../sources/sourceKinds.ts";

type Timeouts = Pick<StepInput, "podTimeoutSeconds" | "copyTimeoutSeconds">;

/** The time that a terminated Job gets to remove its unfinished copy from the data volume. */
const REMOVE_COPY_SECONDS = 30;

/** What the Job of the backup copy needs in order to list the user's files. */
interface ListedVolumes {
  readonly mountsAudit?: boolean;
  /** The files that audit devices write, each as VOLUME/PATH. */
  readonly logs?: readonly string[];
  readonly source?: SourceStore;
}

/** A database is extracted into the work folder, which must not take memory from the running server. */
function besideRunningServer(source: SourceStore | undefined): Partial<NodeJob> {
  return { besideServer: true, source, ...(source?.kind.isDatabase === true && { memory: false }) };
}

/**
 * Describes the Job that makes the backup copy of the old store. Steps run the Jobs of this file, and the
 * preflight gate submits them as dry runs beforehand, to check that the API server admits them.
 */
export function fileCopyJob(
  { copyTimeoutSeconds }: Timeouts,
  node?: string,
  { mountsAudit = false, logs = [], source }: ListedVolumes = {},
): NodeJob {
  return {
    name: "openbao-raft-file-copy",
    script: "fileCopy.sh",
    files: { logs: logs.map((log) => `${log}\n`).join("") },
    ...(mountsAudit && { volumes: ["data", "audit"], env: { AUDIT: "/openbao/audit" } }),
    graceSeconds: REMOVE_COPY_SECONDS,
    ...besideRunningServer(source),
    timeoutSeconds: copyTimeoutSeconds,
    node,
  };
}

/**
 * Describes the Job that serves the backup copy for download.
 * @param port the port on the pod's loopback address on which it serves the copy
 */
export function backupFileJob({ copyTimeoutSeconds }: Timeouts, port: number): NodeJob {
  return {
    name: "openbao-raft-backup-file",
    script: "backupFile.sh",
    env: { PORT: String(port) },
    readOnly: true,
    timeoutSeconds: copyTimeoutSeconds,
  };
}

/**
 * Describes the Job that reads the encrypted keyring, with which the unseal key is tested. At offset 0 it
 * also reads every entry, to find those at which the copy to Raft would fail.
 * @param offset the position, in characters, of the slice of the keyring that the Job returns
 */
export function keyProofJob(
  { podTimeoutSeconds, copyTimeoutSeconds }: Timeouts,
  offset: number,
  node?: string,
  source?: SourceStore,
): NodeJob {
  return {
    name: "openbao-raft-key-proof",
    script: "keyProof.sh",
    files: { offset: String(offset) },
    readOnly: true,
    ...besideRunningServer(source),
    timeoutSeconds: offset === 0 || source?.kind.isDatabase === true ? copyTimeoutSeconds : podTimeoutSeconds,
    node,
  };
}

/**
 * Returns true if the work folder of the Job that copies the data to Raft fits into memory, judged by what
 * step file-copy counted. Measured with 20,000 entries: Raft's two files and the verification copy take three
 * times the data's bytes, and each entry takes another 7 KiB, because it is copied back into a file of its
 * own. So 250,000 small entries fit. A database is also extracted into such files, so only half as many fit.
 */
export function fitsMemory({ entries, bytes, source }: Facts<"file-copy"> = {}): boolean {
  const copies = sourceKind(source?.type)?.isDatabase === true ? 2 : 1;
  const needed = (2 + copies) * Number(bytes) + copies * 7 * 1024 * Number(entries);
  return Number(bytes) > 0 && Number(entries) > 0 && needed < MEMORY_LIMIT_BYTES;
}

/** Name of the Job that tries the migration on a copy of the data, and the label `app` of its pod. */
export const TRIAL = "openbao-raft-trial";
/** Where the trial migration's Job mounts the first server's data volume read-only. */
export const TRIAL_SOURCE = "/openbao/source";

/**
 * Describes the Job of the trial migration, which migrates a copy of the data and starts a test server on it.
 * The configs of its server are in `secretFiles`.
 * @param unsealMethod how the store is unsealed. With key holders, the timeout allows for four unseals by
 * hand.
 */
export function trialJob(
  { copyTimeoutSeconds, unsealTimeoutSeconds }: Timeouts & Pick<StepInput, "unsealTimeoutSeconds">,
  {
    unsealMethod,
    ...rest
  }: { readonly unsealMethod: UnsealMethod } & Pick<
    NodeJob,
    "node" | "files" | "secretFiles" | "memory" | "env" | "trial"
  >,
): NodeJob {
  return {
    name: TRIAL,
    script: "trial.sh",
    graceSeconds: REMOVE_COPY_SECONDS,
    sourceAt: TRIAL_SOURCE,
    timeoutSeconds: copyTimeoutSeconds + (unsealMethod === "people" ? 4 * unsealTimeoutSeconds : 0),
    besideServer: true,
    network: true,
    trial: { autoUnseal: unsealMethod === "itself" },
    ...rest,
  };
}

/**
 * Describes the Job of the trial rollback, which tries the rollback on a copy of the data. It has the same
 * name and pod as the trial migration's Job, so any policy that admits one admits both.
 */
export function trialBackJob(...args: Parameters<typeof trialJob>): NodeJob {
  const job = trialJob(...args);
  return {
    ...job,
    script: "trialBack.sh",
  };
}

/**
 * Describes the Job that test-restores a snapshot. It has the name and label of the trial migration's Job,
 * because users allow that label to reach their seal. Its store is on the node's disk.
 */
export function drillJob(
  timeouts: Parameters<typeof trialJob>[0],
  {
    ordinal,
    serverImage,
    ...rest
  }: Parameters<typeof trialJob>[1] & Pick<NodeJob, "ordinal" | "serverImage">,
): NodeJob {
  const { sourceAt: _source, graceSeconds: _grace, ...job } = trialJob(timeouts, rest);
  return {
    ...job,
    script: "drill.sh",
    ordinal,
    serverImage,
    readOnly: true,
    memory: false,
  };
}

/**
 * Describes the Job in which OpenBao judges a server config. It has the name of the trial migration's Job, and a part of
 * its pod, so any policy that admits that Job admits this one.
 */
export function configTrialJob(
  { podTimeoutSeconds }: Timeouts,
  options: Pick<NodeJob, "secretFiles" | "trial">,
): NodeJob {
  return {
    name: TRIAL,
    script: "configTrial.sh",
    volumes: [],
    timeoutSeconds: podTimeoutSeconds,
    ...options,
  };
}

/** The store on which guard.sh prevents a server from starting. "none" unblocks both stores. */
export type Guard = "raft" | "file" | "none";

/**
 * Content of the guard, the file that takes the place of vault.db. It is not a database, so a Raft server
 * exits at its start. The text explains the file to whoever finds it.
 */
const GUARD_TEXT =
  "openbao-raft-migration: this file keeps OpenBao from starting on an empty Raft store. It goes when the data is moved.";

/** The text that a server logs repeatedly if it is started on a file storage that has the fence file. */
export const FENCE_TEXT =
  "openbao-raft-migration has fenced this file storage, because its data has moved to Raft and is out of date here. Apply the Helm values for Raft again, then delete this pod.";

/**
 * Content of the fence file. It is the lock entry of `bao operator migrate`, with FENCE_TEXT in place of the
 * start time. A server that cannot parse the time logs the text and does not start. With a valid time, the
 * server would advise the user to clear the lock.
 */
export const FENCE = JSON.stringify({
  Value: Buffer.from(JSON.stringify({ start: FENCE_TEXT })).toString("base64"),
});

/**
 * Describes the Job that sets or removes the two files that keep a server from starting: the guard (for Raft)
 * and the fence file (for the old storage). It may run beside the server, because a running server reads neither
 * file.
 */
export function guardJob({ podTimeoutSeconds }: Timeouts, guard: Guard, node?: string): NodeJob {
  return {
    name: "openbao-raft-guard",
    script: "guard.sh",
    files: { guard: GUARD_TEXT, lock: FENCE },
    env: { GUARD: guard },
    timeoutSeconds: podTimeoutSeconds,
    node,
  };
}

/** Describes the Job that saves the id of the running Raft node in its store's folder. */
export function nodeIdJob(
  { podTimeoutSeconds }: Timeouts,
  { id = "", node, env }: Pick<NodeJob, "node" | "env"> & { readonly id?: string },
): NodeJob {
  const timeoutSeconds = podTimeoutSeconds;
  return { name: "openbao-raft-node-id", script: "nodeId.sh", files: { id }, env, timeoutSeconds, node };
}

/**
 * Garbage collector settings for `bao operator migrate`, which spends a fifth of its time on garbage
 * collection with Go's defaults. They let the heap grow to five times the live data, unless that exceeds the
 * memory limit given here.
 */
export const FEWER_COLLECTIONS = { GOGC: "400", GOMEMLIMIT: "640MiB" };

/** Returns the Job with its work folder on the node's disk, and with Go's default garbage collection. */
export function withLessMemory(job: NodeJob): NodeJob {
  const kept = Object.entries(job.env ?? {}).filter(([name]) => !(name in FEWER_COLLECTIONS));
  return { ...job, memory: false, env: Object.fromEntries(kept) };
}

/**
 * Describes the Job that copies the old store to Raft. With `memory: false`, it uses less memory and takes
 * longer.
 */
export function carryJob(
  { copyTimeoutSeconds }: Timeouts,
  { env, files, ...rest }: Pick<NodeJob, "node" | "files" | "memory" | "env" | "source">,
): NodeJob {
  return {
    name: "openbao-raft-carry",
    script: "carry.sh",
    files: { ...files, guard: GUARD_TEXT, lock: FENCE },
    sourceAt: "/openbao/source",
    env: { ...(rest.memory !== false && FEWER_COLLECTIONS), ...env },
    timeoutSeconds: copyTimeoutSeconds,
    ...rest,
  };
}

/**
 * Extends a rollback's Job so that it keeps the writes: it first copies Raft's entries into a new file
 * storage.
 * @param aside the Job that moves Raft's files aside
 */
export function carryBackJob(aside: NodeJob, memory: boolean): NodeJob {
  const env = { KEEP_WRITES: "yes", ...(memory && FEWER_COLLECTIONS) };
  return {
    ...aside,
    env,
    memory,
  };
}

/** Name of the Job that takes the final snapshot, and the label `app` of its pod. */
export const FINAL_SNAPSHOT = "openbao-raft-final-snapshot";

/**
 * Describes the Job that runs a server on a copy of the stopped Raft store, for the final snapshot. Its work
 * folder is on the node's disk, because Raft's files never shrink and their size is unknown. It needs the
 * network, because its server has the source's audit devices, and one of them may send its log to another
 * machine.
 */
export function finalSnapshotJob(
  { copyTimeoutSeconds }: Timeouts,
  options: Pick<NodeJob, "node" | "secretFiles" | "env" | "scratchAt">,
): NodeJob {
  return {
    name: FINAL_SNAPSHOT,
    script: "finalSnapshot.sh",
    readOnly: true,
    memory: false,
    network: true,
    timeoutSeconds: copyTimeoutSeconds,
    ...options,
  };
}

export function oldRaftAsideJob(
  { copyTimeoutSeconds }: Timeouts,
  options: Pick<NodeJob, "node" | "env">,
): NodeJob {
  return {
    name: "openbao-raft-set-aside",
    script: "setOldRaftAside.sh",
    files: { lock: FENCE },
    timeoutSeconds: copyTimeoutSeconds,
    ...options,
  };
}

/**
 * Describes the Job that checks the volumes of one server for free space and writable audit logs.
 * @param volumes the volumes to mount, with the audit volume first
 * @param logs the paths of the server's audit logs, relative to the audit volume
 */
export function auditVolumeJob(
  { podTimeoutSeconds }: Timeouts,
  ordinal: number,
  volumes: readonly ServerVolume[],
  { node, logs = [] }: { readonly node?: string | undefined; readonly logs?: readonly string[] },
): NodeJob {
  const hasAudit = volumes.includes("audit");
  return {
    name: `openbao-raft-audit-volume-${ordinal}`,
    script: "auditVolume.sh",
    ...(hasAudit ? { files: { logs: logs.map((log) => `${log}\n`).join("") } } : { readOnly: true }),
    ...(volumes.includes("data") && { env: { DATA: "/openbao/data" } }),
    volumes,
    ordinal,
    besideServer: true,
    timeoutSeconds: podTimeoutSeconds,
    node,
  };
}
