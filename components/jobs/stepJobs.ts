import { MEMORY_LIMIT_BYTES, type NodeJob, type ServerVolume } from "./nodeJob";
import type { Opener } from "../openbao/seal/opener";
import type { Facts } from "../run/step";
import type { StepInput } from "../run/stepInput";

type Bounds = Pick<StepInput, "podTimeoutSeconds" | "copyTimeoutSeconds">;

/** The Jobs of the ways forward: steps run them, and the gate asks the API server beforehand whether it admits them. */
export function fileCopyJob({ copyTimeoutSeconds }: Bounds, node?: string): NodeJob {
  return {
    name: "openbao-raft-file-copy",
    script: "fileCopy.sh",
    timeoutSeconds: copyTimeoutSeconds,
    ...on(node),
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
    timeoutSeconds: podTimeoutSeconds,
    ...on(node),
  };
}

/**
 * Whether the work of step carry fits into memory, by what step file-copy counted. Measured with 20,000 entries: Raft's two
 * files and the way back are three times the bytes, and each entry takes 7 KiB besides, since it comes back as a file of
 * its own. So 250,000 small entries fit.
 */
export function fitsMemory({ entries, bytes }: Facts = {}): boolean {
  const needed = 3 * Number(bytes) + 7 * 1024 * Number(entries);
  return Number(bytes) > 0 && Number(entries) > 0 && needed < MEMORY_LIMIT_BYTES;
}

/** Name of the trial's Job, and the label `app` of its pod. */
export const TRIAL = "openbao-raft-trial";

/**
 * Its server has the configs in `secretFiles`.
 * @param opener of the store: the Job waits for people twice, and talks to what keeps the key of an auto-unseal
 */
export function trialJob(
  { copyTimeoutSeconds, unsealTimeoutSeconds }: Bounds & Pick<StepInput, "unsealTimeoutSeconds">,
  {
    node,
    opener,
    ...rest
  }: { readonly node?: string | undefined; readonly opener: Opener } & Pick<
    NodeJob,
    "files" | "secretFiles" | "memory"
  >,
): NodeJob {
  return {
    name: TRIAL,
    script: "trial.sh",
    reads: ["migrate.sh"],
    sourceAt: "/openbao/source",
    timeoutSeconds: copyTimeoutSeconds + (opener === "people" ? 2 * unsealTimeoutSeconds : 0),
    ...(opener === "itself" && { autoUnseal: true, network: true }),
    ...rest,
    ...on(node),
  };
}

/** The store on which no server may start; "none" lifts the guards of both. */
export type Guard = "raft" | "file" | "none";

/** No database, so that a Raft server ends at its start; people who find it read what it is. */
const NO_DATABASE =
  "openbao-raft-migration: this file keeps OpenBao from starting on an empty Raft store. It goes when the data is moved.";

/** While the server may run: it reads neither file. */
export function guardJob({ podTimeoutSeconds }: Bounds, guard: Guard, node?: string): NodeJob {
  // As `bao operator migrate` sets it, in the form of an entry of file storage.
  const lock = Buffer.from(JSON.stringify({ start: new Date().toISOString() })).toString("base64");
  return {
    name: "openbao-raft-guard",
    script: "guard.sh",
    files: { guard: NO_DATABASE, lock: JSON.stringify({ Value: lock }) },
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
  { node, env, ...rest }: { readonly node?: string | undefined } & Pick<NodeJob, "files" | "memory" | "env">,
): NodeJob {
  return {
    name: "openbao-raft-carry",
    script: "carry.sh",
    reads: ["migrate.sh"],
    sourceAt: "/openbao/source",
    env: { ...(rest.memory !== false && FEWER_COLLECTIONS), ...env },
    timeoutSeconds: copyTimeoutSeconds,
    ...rest,
    ...on(node),
  };
}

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
    name: "openbao-raft-final-snapshot",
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
    timeoutSeconds: podTimeoutSeconds,
    ...on(node),
  };
}

function on(node: string | undefined): Pick<NodeJob, "node"> {
  return node === undefined ? {} : { node };
}
