import { Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { createGunzip } from "node:zlib";
import type { OpenBao } from "../openBaoClient";
import { SnapshotProblem } from "./readSnapshot";
import { streamSnapshot } from "./snapshotTransfer";
import { TarReader } from "./tarMembers";
import type { Credential } from "../keys/concealed";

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
  let isState = false;
  const tar = new TarReader({
    member: ({ name }) => void (isState = name === "state.bin"),
    content: (piece) => void (isState && state.write(piece)),
  });
  const untar = new Writable({
    write(piece: Buffer, _encoding, done) {
      try {
        tar.write(piece);
        done();
      } catch (error) {
        done(error as Error);
      }
    },
  });
  const gunzip = createGunzip();
  await Promise.all([streamSnapshot(bao, token, gunzip, timeoutMs), pipeline(gunzip, untar)]);
  tar.end();
  return state.end();
}

/** The protobuf tag of a length-prefixed field 1, which is the key in a snapshot entry. */
export const KEY_TAG = 0x0a;

/**
 * Parses state.bin incrementally. The file is a sequence of length-prefixed protobuf messages, each with the
 * entry's key as its first field.
 */
export class StateReader {
  private readonly keys: string[] = [];
  private bytes = 0;
  /** The buffered start of an entry whose key has not been received completely. */
  private head: Buffer = Buffer.alloc(0);
  /** The number of bytes of the current entry that have not arrived yet and will be skipped. */
  private skip = 0;

  /** @throws SnapshotProblem */
  write(piece: Buffer): void {
    const data = this.head.length === 0 ? piece : Buffer.concat([this.head, piece]);
    let at = this.skip;
    while (at < data.length) {
      const size = varint(data, at);
      const length = size && varint(data, size.end + 1);
      if (size === undefined || length === undefined) break;
      if (data[size.end] !== KEY_TAG || length.value > size.value)
        throw new SnapshotProblem("an entry of state.bin does not begin with its key", "F28");
      if (length.end + length.value > data.length) break;
      this.keys.push(data.toString("utf8", length.end, length.end + length.value));
      this.bytes += size.value;
      at = size.end + size.value;
    }
    this.skip = Math.max(0, at - data.length);
    this.head = Buffer.from(data.subarray(at));
  }

  /** @throws SnapshotProblem */
  end(): StoredEntries {
    if (this.skip > 0 || this.head.length > 0 || this.keys.length === 0)
      throw new SnapshotProblem("state.bin is empty, or ends inside an entry", "F28");
    return { keys: this.keys, bytes: this.bytes };
  }
}

/**
 * Decodes the protobuf varint at offset `start`. Returns undefined if the buffer ends before the varint does.
 */
export function varint(
  data: Buffer,
  start: number,
): { readonly value: number; readonly end: number } | undefined {
  let value = 0;
  for (let at = start; at < data.length; at++) {
    value += (data[at]! & 0x7f) * 128 ** (at - start);
    if (data[at]! < 0x80) return { value, end: at + 1 };
  }
  return undefined;
}
