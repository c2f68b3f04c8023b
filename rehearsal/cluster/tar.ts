import { createHash } from "node:crypto";
import { createWriteStream, readFileSync } from "node:fs";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import { pack } from "tar-stream";

/** One entry of an archive. */
export type TarEntry = {
  readonly path: string;
  readonly mode: number;
  readonly uid?: number;
  readonly gid?: number;
} & (
  | { readonly kind: "directory" }
  | { readonly kind: "link"; readonly target: string }
  | { readonly kind: "text"; readonly text: string }
  | { readonly kind: "copy"; readonly source: string }
);

/** Streams a tar archive. It has no timestamps and no owner names, so equal entries produce equal bytes. */
function tarStream(entries: readonly TarEntry[]): AsyncIterable<Buffer> {
  const tar = pack();
  for (const entry of entries) {
    const { path: name, mode, uid, gid } = entry;
    const header = { name, mode, uid, gid, mtime: new Date(0) };
    if (entry.kind === "directory")
      tar.entry({ ...header, type: "directory", name: name.replace(/\/?$/, "/") });
    else if (entry.kind === "link") tar.entry({ ...header, type: "symlink", linkname: entry.target });
    else tar.entry(header, entry.kind === "text" ? entry.text : readFileSync(entry.source));
  }
  tar.finalize();
  return tar as AsyncIterable<unknown> as AsyncIterable<Buffer>;
}

/** Returns a small tar archive in memory. */
export function tarBytes(entries: readonly TarEntry[]): Promise<Buffer> {
  return buffer(tarStream(entries));
}

/** Writes a tar archive. @returns its SHA-256 in hex */
export async function writeTar(file: string, entries: readonly TarEntry[]): Promise<string> {
  const hash = createHash("sha256");
  const pieces = Readable.from(tarStream(entries)).map((piece: Buffer) => (hash.update(piece), piece));
  await pipeline(pieces, createWriteStream(file, { mode: 0o600 }));
  return hash.digest("hex");
}
