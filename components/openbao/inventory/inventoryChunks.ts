import { createHash } from "node:crypto";
import { gunzipSync, gzipSync } from "node:zlib";
import { digestOfEntries } from "./digester.ts";
import type { Inventory, InventoryEntry } from "./entries.ts";

/**
 * The maximum number of gzip bytes in one Secret. etcd rejects objects above about 1.5 MB, and base64
 * encoding enlarges the data.
 */
export const CHUNK_BYTES = 700 * 1024;
/**
 * The number of entries that are compressed together. The result stays far below CHUNK_BYTES unless names are
 * very long.
 */
const PIECE_ENTRIES = 2000;

/**
 * The content of the index Secret: all fields of an Inventory except its entries, plus a count and checksums
 * for verifying that the entries are complete.
 */
export interface InventoryHeader extends Omit<Inventory, "entries"> {
  readonly count: number;
  /** SHA-256 of each chunk, in order. */
  readonly chunks: readonly string[];
}

export interface PackedInventory {
  readonly header: InventoryHeader;
  readonly chunks: readonly Buffer[];
}

/**
 * Compresses the content inventory's entries as JSON lines, and splits them into chunks that each fit into
 * one Secret.
 * @throws Error if a single entry is too large for a chunk
 */
export function packInventory(inventory: Inventory): PackedInventory {
  const { entries, ...rest } = inventory;
  const chunks: Buffer[] = [];
  let pending: Buffer[] = [];
  let bytes = 0;
  const finishChunk = () => {
    if (pending.length > 0) chunks.push(Buffer.concat(pending));
    pending = [];
    bytes = 0;
  };
  for (const piece of pieces(entries)) {
    if (bytes + piece.length > CHUNK_BYTES) finishChunk();
    pending.push(piece);
    bytes += piece.length;
  }
  finishChunk();
  return { header: { ...rest, count: entries.length, chunks: chunks.map(sha256) }, chunks };
}

/**
 * Rebuilds a content inventory from its header and chunks.
 * @throws Error if a chunk's checksum, the entry count or the overall digest does not match the header
 */
export function unpackInventory({ header, chunks }: PackedInventory): Inventory {
  const { count, chunks: sums, ...rest } = header;
  const bad = sums.findIndex((sum, n) => chunks[n] === undefined || sha256(chunks[n]) !== sum);
  if (bad >= 0 || sums.length !== chunks.length) {
    throw new Error(
      `stored inventory: chunk ${bad >= 0 ? bad : sums.length} is missing or differs from what was written`,
    );
  }
  const entries = chunks.flatMap((chunk) => parseEntries(gunzipSync(chunk).toString("utf8")));
  if (entries.length !== count || digestOfEntries(entries) !== rest.digest) {
    throw new Error(
      `stored inventory: found ${entries.length} entries, expected ${count} with digest ${rest.digest}`,
    );
  }
  return { ...rest, entries };
}

function* pieces(entries: readonly InventoryEntry[], size = PIECE_ENTRIES): Generator<Buffer> {
  for (let from = 0; from < entries.length; from += size) {
    const part = entries.slice(from, from + size);
    const piece = gzipSync(part.map((entry) => `${JSON.stringify(entry)}\n`).join(""));
    if (piece.length <= CHUNK_BYTES) yield piece;
    else if (size > 1) yield* pieces(part, Math.ceil(size / 10));
    else
      throw new Error(
        `entry ${part[0]!.id.slice(0, 8)} takes ${piece.length} bytes, more than a Secret may hold`,
      );
  }
}

function parseEntries(lines: string): InventoryEntry[] {
  return lines
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => JSON.parse(line) as InventoryEntry);
}

function sha256(data: Buffer): string {
  return createHash("sha256").update(data).digest("hex");
}
