import { createHash } from "node:crypto";
import { once } from "node:events";
import { createReadStream } from "node:fs";
import { link, open, readdir, rm, stat, type FileHandle } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { PassThrough, type Readable, type Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { mutating } from "../../cluster/failpoint.ts";
import { mutatingOpenBao, streaming, type OpenBao } from "../openBaoClient.ts";
import { readSnapshot, SnapshotProblem, type SnapshotFacts } from "./readSnapshot.ts";
import type { Credential } from "../keys/concealed.ts";

const PATH = "/v1/sys/storage/raft/snapshot";

/**
 * Saves a snapshot of the active node in a new file with mode 0600. The file gets its final name only after
 * it has been verified, and an existing file is never overwritten.
 * @throws SnapshotProblem if the download is incomplete (hazard I23) or the folder is not writable (hazard
 * F65)
 * @throws Error if the file already exists or OpenBao rejects the request
 */
export async function saveSnapshot(
  bao: OpenBao,
  token: Credential,
  file: string,
  timeoutMs: number,
): Promise<SnapshotFacts> {
  const partial = `${file}.partial`;
  // Open the file before sending the request. A stream that opens its own file could emit an error before a
  // listener is attached.
  const sink = (await openPartial(partial)).createWriteStream({ flush: true });
  try {
    await streamSnapshot(bao, token, sink, timeoutMs);
    const facts = await readSnapshot(partial);
    // Use link instead of rename, because link fails if the target file already exists.
    await mutating(`write ${file}`, () => link(partial, file));
    await syncFolderOf(file);
    return facts;
  } finally {
    sink.destroy();
    await rm(partial, { force: true });
  }
}

/**
 * Streams a snapshot of the active node into `sink` without verifying it. @throws SnapshotProblem;
 * OpenBaoUnreachable
 */
export async function streamSnapshot(
  bao: OpenBao,
  token: Credential,
  sink: Writable,
  timeoutMs: number,
): Promise<void> {
  const status = await streaming(bao).stream("GET", PATH, { token, timeoutMs, sink });
  // Accept only status 200. A standby answers with a 307 redirect, which must not be saved as a snapshot
  // (hazard I23).
  if (status !== 200)
    throw new SnapshotProblem(`${bao.where} answered ${status} to a snapshot request, expected 200`, "F86");
}

/**
 * Streams a snapshot from the active node `from` into the temporary server `to`, replacing that server's
 * whole store. The snapshot is never written to this machine's disk. The receiving server verifies the
 * checksums.
 * @throws SnapshotProblem; OpenBaoUnreachable
 */
export async function pipeSnapshot(from: Session, to: Session, timeoutMs: number): Promise<void> {
  const source = new PassThrough();
  const call = { token: to.token, timeoutMs, body: { source } };
  const [, status] = await Promise.all([
    streamSnapshot(from.bao, from.token, source, timeoutMs),
    // The download may have to wait for a rate limit quota, and a server closes a connection that stays idle.
    once(source, "readable").then(() => streaming(to.bao).stream("POST", `${PATH}-force`, call)),
  ]).finally(() => source.destroy());
  if (status >= 300)
    throw new SnapshotProblem(`the copy answered ${status} to the snapshot, expected 204`, "F86");
}

interface Session {
  readonly bao: OpenBao;
  readonly token: Credential;
}

/** Checks that a snapshot can be written to this path. @throws SnapshotProblem (hazard F65) */
export async function assertWritable(file: string): Promise<void> {
  const partial = `${file}.partial`;
  await (await openPartial(partial)).close();
  await rm(partial, { force: true });
}

/**
 * Deletes the ".partial" files that killed runs left behind and whose paths begin with `start`. Such a file
 * may contain the whole store.
 */
export async function removePartials(start: string): Promise<void> {
  const folder = dirname(start);
  const left = (await readdir(folder).catch(() => [])).filter(
    (name) => name.startsWith(basename(start)) && name.endsWith(".partial"),
  );
  for (const name of left) await rm(join(folder, name), { force: true });
}

async function openPartial(partial: string): Promise<FileHandle> {
  try {
    // Delete a partial file that an interrupted run left behind. Only this module creates files with that
    // name.
    await rm(partial, { force: true });
    return await open(partial, "wx", 0o600);
  } catch (error) {
    throw new SnapshotProblem(
      `no file can be written in the folder "${dirname(partial)}" (${(error as NodeJS.ErrnoException).code}); create the folder, give this user write permission, or choose another folder in openbao-migration:snapshot.file`,
      "F65",
    );
  }
}

/**
 * Replaces a node's whole store with the snapshot, even if the snapshot has different keys. The request is
 * not retried. Neither a success nor an error status is reliable, so the caller must check the node's state
 * afterwards (hazard I21).
 * @param snapshot the path of the snapshot file, or a stream of its bytes
 * @returns the HTTP status
 */
export async function forceSnapshot(
  bao: OpenBao,
  token: Credential,
  snapshot: string | Readable,
  timeoutMs: number,
): Promise<number> {
  const body =
    typeof snapshot === "string"
      ? { bytes: (await stat(snapshot)).size, source: createReadStream(snapshot) }
      : { source: snapshot };
  return mutatingOpenBao(`POST ${PATH}-force`, () =>
    streaming(bao).stream("POST", `${PATH}-force`, { token, timeoutMs, body }),
  );
}

/** SHA-256 of a file, in hex. */
export async function digestOf(file: string): Promise<string> {
  const hash = createHash("sha256");
  await pipeline(createReadStream(file), hash);
  return hash.digest("hex");
}

/** Syncs the file's directory to disk, so that the file's name survives a power failure. */
export async function syncFolderOf(file: string): Promise<void> {
  const folder = await open(file.slice(0, file.lastIndexOf("/") + 1) || ".", "r");
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}
