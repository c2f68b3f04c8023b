import { Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { createGunzip } from "node:zlib";
import type { OpenBao } from "../openBaoClient";
import { SnapshotProblem } from "./readSnapshot";
import { streamSnapshot } from "./snapshotTransfer";
import { TarReader } from "./tarMembers";

/** The keys of a Raft store, and the bytes of its entries. */
export interface StoredEntries {
  readonly keys: readonly string[];
  readonly bytes: number;
}

/** Lists a Raft store by a snapshot of its active node. No value is kept, and no file is written. */
export async function storedEntries(bao: OpenBao, token: string, timeoutMs: number): Promise<StoredEntries> {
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

/** Field 1 of a protobuf message, with its length in front. */
export const KEY_TAG = 0x0a;

/** Reads state.bin piece by piece: protobuf messages with the key as their first field, each with its length in front. */
export class StateReader {
  private readonly keys: string[] = [];
  private bytes = 0;
  /** The beginning of an entry whose key is not whole yet. */
  private head: Buffer = Buffer.alloc(0);
  /** Bytes of the last entry that are still to come. */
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

/** Undefined if its end has not come yet. */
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
