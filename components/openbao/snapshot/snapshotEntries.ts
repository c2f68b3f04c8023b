import { pipeline } from "node:stream/promises";
import { createGunzip } from "node:zlib";
import type { OpenBao } from "../openBaoClient.ts";
import { SnapshotProblem } from "./readSnapshot.ts";
import { streamSnapshot } from "./snapshotTransfer.ts";
import { TarReader } from "./tarMembers.ts";
import type { Credential } from "../keys/concealed.ts";
import { firstField, prefixedRange } from "../protobuf.ts";

/** The keys of a Raft store, and the total size of its entries in bytes. */
export interface StoredEntries {
  readonly keys: readonly string[];
  readonly bytes: number;
}

/**
 * Lists the keys of a Raft store by streaming a snapshot from the active node. No value is kept, and no file
 * is written.
 */
export async function storedEntries(
  bao: OpenBao,
  token: Credential,
  timeoutMs: number,
): Promise<StoredEntries> {
  const state = new StateReader();
  const keys: string[] = [];
  let bytes = 0;
  let isState = false;
  const tar = new TarReader({
    member: ({ name }) => void (isState = name === "state.bin"),
    content(piece) {
      for (const entry of isState ? state.write(piece) : []) {
        keys.push(entry.key.toString("utf8"));
        bytes += entry.bytes;
      }
    },
  });
  const gunzip = createGunzip();
  await Promise.all([streamSnapshot(bao, token, gunzip, timeoutMs), pipeline(gunzip, tar.sink())]);
  tar.end();
  state.end();
  return { keys, bytes };
}

/** One storage entry of a snapshot. Its value is encrypted. */
export interface StateEntry {
  readonly key: Buffer;
  /** The size of the entry, without its length prefix. */
  readonly bytes: number;
  /** The entry as state.bin has it, with its length prefix. */
  readonly record: Buffer;
}

/**
 * Parses state.bin incrementally. The file is a sequence of length-prefixed protobuf messages, each with the
 * entry's key as its first field. Memory use depends on the largest entry.
 */
export class StateReader {
  /** The pieces of the entry that has not arrived completely. */
  private pieces: Buffer[] = [];
  /** How many more bytes must arrive before that entry can be complete. */
  private missing = 0;
  private isEmpty = true;

  /**
   * Returns the entries that this piece completes.
   * @throws SnapshotProblem
   */
  write(piece: Buffer): StateEntry[] {
    this.pieces.push(piece);
    this.missing -= piece.length;
    if (this.missing > 0) return [];
    const entries: StateEntry[] = [];
    let rest = Buffer.concat(this.pieces);
    for (let next; (next = prefixedRange(rest, 0)) !== undefined; rest = rest.subarray(next.end)) {
      this.missing = next.end - rest.length;
      if (this.missing > 0) break;
      const key = firstField(rest.subarray(next.start, next.end));
      if (key === undefined)
        throw new SnapshotProblem("the snapshot has a storage entry without a name", "F28");
      entries.push({ key, bytes: next.end - next.start, record: rest.subarray(0, next.end) });
      this.isEmpty = false;
    }
    this.pieces = rest.length === 0 ? [] : [rest];
    return entries;
  }

  /** @throws SnapshotProblem */
  end(): void {
    if (this.pieces.length > 0) throw new SnapshotProblem("the snapshot's last entry is cut off", "F28");
    if (this.isEmpty) throw new SnapshotProblem("the snapshot has no storage entry", "F28");
  }
}
