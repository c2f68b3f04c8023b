import { MEMORY_LIMIT_BYTES, type NodeJob, type ServerVolume } from "./nodeJob";
import type { UnsealMethod } from "../openbao/keys/unsealMethod";
import type { Facts } from "../run/step";
import type { StepInput } from "../run/stepInput";

type Bounds = Pick<StepInput, "podTimeoutSeconds" | "copyTimeoutSeconds">;

/** The Jobs of the ways forward: steps run them, and the gate asks the API server beforehand whether it admits them. */
export function fileCopyJob({ copyTimeoutSeconds }: Bounds, node?: string): NodeJob {
  return {
    name: "openbao-raft-file-copy",
    script: "fileCopy.sh",
    reads: ["migrate.sh"],
    besideServer: true,
    timeoutSeconds: copyTimeoutSeconds,
    ...on(node),
  };
}

/** @param port on its pod's loopback, where it gives the copy away */
export function backupFileJob({ copyTimeoutSeconds }: Bounds, port: number): NodeJob {
  return {
    name: "openbao-raft-backup-file",
    script: "backupFile.sh",
    env: { PORT: String(port) },
    readOnly: true,
    timeoutSeconds: copyTimeoutSeconds,
  };
}

/**
 * Its first run reads every entry once, for half of its time at most: the other half is for the pod's start.
 * @param offset where the slice begins, in characters
 */
export function keyProofJob({ podTimeoutSeconds }: Bounds, offset: number, node?: string): NodeJob {
  return {
    name: "openbao-raft-key-proof",
    script: "keyProof.sh",
    reads: ["migrate.sh"],
    files: { offset: String(offset) },
    env: { READ_SECONDS: String(Math.ceil(podTimeoutSeconds / 2)) },
    readOnly: true,
    besideServer: true,
    timeoutSeconds: podTimeoutSeconds,
    ...on(node),
  };
}

/**
 * Whether the work of step carry fits into memory, by what step file-copy counted. Measured with 20,000 entries: Raft's two
 * files and the way back are three times the bytes, and each entry takes 7 KiB besides, since it comes back as a file of
 * its own. So 250,000 small entries fit.
 */
export function fitsMemory({ entries, bytes }: Facts<"file-copy"> = {}): boolean {
  const needed = 3 * Number(bytes) + 7 * 1024 * Number(entries);
  return Number(bytes) > 0 && Number(entries) > 0 && needed < MEMORY_LIMIT_BYTES;
}

/** Name of the trial's Job, and the label `app` of its pod. */
export const TRIAL = "openbao-raft-trial";

/**
 * Its server has the configs in `secretFiles`.
 * @param unsealMethod of the store: the Job waits for people twice
 */
export function trialJob(
  { copyTimeoutSeconds, unsealTimeoutSeconds }: Bounds & Pick<StepInput, "unsealTimeoutSeconds">,
  {
    node,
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
    reads: ["migrate.sh", "serve.sh"],
    sourceAt: "/openbao/source",
    timeoutSeconds: copyTimeoutSeconds + (unsealMethod === "people" ? 2 * unsealTimeoutSeconds : 0),
    besideServer: true,
    network: true,
    trial: { autoUnseal: unsealMethod === "itself" },
    ...rest,
    ...on(node),
  };
}

/** The trial of the way back has the pod and the name of the first one, so whatever lets that one in lets it in, too. */
export function trialBackJob(...args: Parameters<typeof trialJob>): NodeJob {
  const [{ unsealTimeoutSeconds }, { unsealMethod }] = args;
  const job = trialJob(...args);
  // People open it three times.
  const timeoutSeconds = job.timeoutSeconds + (unsealMethod === "people" ? unsealTimeoutSeconds : 0);
  return { ...job, script: "trialBack.sh", reads: [...(job.reads ?? []), "fromRaft.sh"], timeoutSeconds };
}

/** It has the trial's name and label, by which users let a copy reach its seal. Its store lies on the node's disk. */
export function drillJob(
  bounds: Parameters<typeof trialJob>[0],
  {
    ordinal,
    serverImage,
    ...rest
  }: Parameters<typeof trialJob>[1] & Pick<NodeJob, "ordinal" | "serverImage">,
): NodeJob {
  const { sourceAt: _source, ...job } = trialJob(bounds, rest);
  return {
    ...job,
    script: "drill.sh",
    reads: ["serve.sh"],
    ordinal,
    serverImage,
    readOnly: true,
    memory: false,
  };
}

/** The store on which no server may start; "none" lifts the guards of both. */
export type Guard = "raft" | "file" | "none";

/** No database, so that a Raft server ends at its start; people who find it read what it is. */
const NO_DATABASE =
  "openbao-raft-migration: this file keeps OpenBao from starting on an empty Raft store. It goes when the data is moved.";

/** What a server logs, again and again, that is started on the fenced file storage. */
export const FENCE_TEXT =
  "openbao-raft-migration has fenced this file storage, because its data has moved to Raft and is out of date here. Apply the Helm values for Raft again, then delete this pod.";

/**
 * The lock of `bao operator migrate`, as an entry of file storage, with our text in place of its time. A server that cannot
 * parse the time logs the text and does not start. With a real time it would advise to clear the lock.
 */
export const FENCE = JSON.stringify({
  Value: Buffer.from(JSON.stringify({ start: FENCE_TEXT })).toString("base64"),
});

/** While the server may run: it reads neither file. */
export function guardJob({ podTimeoutSeconds }: Bounds, guard: Guard, node?: string): NodeJob {
  return {
    name: "openbao-raft-guard",
    script: "guard.sh",
    reads: ["guards.sh"],
    files: { guard: NO_DATABASE, lock: FENCE },
    env: { GUARD: guard },
    timeoutSeconds: podTimeoutSeconds,
    ...on(node),
  };
}

/**
 * With Go's defaults, `bao operator migrate` spends a fifth of its time on collecting garbage. This lets its heap grow to
 * five times what is in use, but by garbage not beyond the limit.
 */
const FEWER_COLLECTIONS = { GOGC: "400", GOMEMLIMIT: "640MiB" };

/** With `memory: false` it saves memory instead of time. */
export function carryJob(
  { copyTimeoutSeconds }: Bounds,
  {
    node,
    env,
    files,
    ...rest
  }: { readonly node?: string | undefined } & Pick<NodeJob, "files" | "memory" | "env">,
): NodeJob {
  return {
    name: "openbao-raft-carry",
    script: "carry.sh",
    reads: ["migrate.sh", "guards.sh", "carriedFiles.sh"],
    files: { ...files, guard: NO_DATABASE, lock: FENCE },
    sourceAt: "/openbao/source",
    env: { ...(rest.memory !== false && FEWER_COLLECTIONS), ...env },
    timeoutSeconds: copyTimeoutSeconds,
    ...rest,
    ...on(node),
  };
}

/** The same Job, started beside the server: it waits until its file `server` says that the server is gone. */
export function carryAheadJob(carry: NodeJob): NodeJob {
  return {
    ...carry,
    reads: [...(carry.reads ?? []), "carryAhead.sh"],
    files: { ...carry.files, server: "runs" },
    // Its two waits.
    timeoutSeconds: carry.timeoutSeconds + 120,
  };
}

/** @param aside the Job that sets Raft's files aside: it first carries their entries back into a new file storage */
export function carryBackJob(aside: NodeJob, memory: boolean): NodeJob {
  const env = { KEEP_WRITES: "yes", ...(memory && FEWER_COLLECTIONS) };
  return { ...aside, reads: [...(aside.reads ?? []), "carryBack.sh", "fromRaft.sh"], env, memory };
}

/** Name of that Job, and the label `app` of its pod. */
export const FINAL_SNAPSHOT = "openbao-raft-final-snapshot";

/**
 * Its work folder is on the node's disk: it copies Raft's whole files, which never shrink, and nothing tells how large
 * they are. It has a network, because the server that opens the copy has the source's audit devices, and one may send
 * its log to another machine.
 */
export function finalSnapshotJob(
  { copyTimeoutSeconds }: Bounds,
  {
    node,
    ...rest
  }: { readonly node?: string | undefined } & Pick<NodeJob, "secretFiles" | "env" | "scratchAt">,
): NodeJob {
  return {
    name: FINAL_SNAPSHOT,
    script: "finalSnapshot.sh",
    readOnly: true,
    memory: false,
    network: true,
    timeoutSeconds: copyTimeoutSeconds,
    ...rest,
    ...on(node),
  };
}

export function oldRaftAsideJob(
  { copyTimeoutSeconds }: Bounds,
  { node, ...rest }: { readonly node?: string | undefined } & Pick<NodeJob, "env">,
): NodeJob {
  return {
    name: "openbao-raft-set-aside",
    script: "setOldRaftAside.sh",
    reads: ["guards.sh"],
    files: { lock: FENCE },
    timeoutSeconds: copyTimeoutSeconds,
    ...rest,
    ...on(node),
  };
}

/**
 * One Job for each server, on that server's own volumes.
 * @param volumes the audit volume first
 * @param logs where it opens its logs, from the top of the audit volume on
 */
export function auditVolumeJob(
  { podTimeoutSeconds }: Bounds,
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
    ...on(node),
  };
}

function on(node: string | undefined): Pick<NodeJob, "node"> {
  return node === undefined ? {} : { node };
}
