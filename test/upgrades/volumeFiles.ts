// Turns the files of a data volume into a part of a record, and back.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import type { RecordedFile, RecordedPoint } from "./record.ts";

/** A multiple of three, so that the base64 of a file is the same in each point. */
const BLOCK_BYTES = 4095;
const MARKER = /^(?:\.openbao-raft-migration\/[^/]+|core\/_migration)$/;

export function readVolume(folder: string, what: "all files" | "marker files"): RecordedPoint["volume"] {
  const paths = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => relative(folder, join(entry.parentPath, entry.name)))
    .filter((path) => what === "all files" || MARKER.test(path));
  return Object.fromEntries(paths.sort().map((path) => [path, encode(readFileSync(join(folder, path)))]));
}

export function writeVolume(folder: string, files: RecordedPoint["volume"]): void {
  for (const [path, { size, blocks }] of Object.entries(files)) {
    const bytes = Buffer.alloc(size);
    for (const [offset, text] of Object.entries(blocks)) bytes.write(text, Number(offset), "base64");
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), bytes);
  }
}

function encode(bytes: Buffer): RecordedFile {
  const blocks: Record<string, string> = {};
  const zeros = Buffer.alloc(BLOCK_BYTES);
  for (let offset = 0; offset < bytes.length; offset += BLOCK_BYTES) {
    const block = bytes.subarray(offset, offset + BLOCK_BYTES);
    if (!block.equals(zeros.subarray(0, block.length))) blocks[offset] = block.toString("base64");
  }
  return { size: bytes.length, blocks };
}
