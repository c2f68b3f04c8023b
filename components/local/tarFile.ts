import { createReadStream } from "node:fs";
import { pipeline } from "node:stream";
import { createGunzip } from "node:zlib";
import { extract, type Header } from "tar-stream";

/**
 * One member of a tar archive. The caller must read it to its end before the next member becomes available.
 */
export type TarEntry = AsyncIterable<Buffer> & { readonly header: Header };

/**
 * Streams the members of a .tar.gz file. Their names are decoded as latin1, which preserves every byte.
 * @throws Error during iteration, if the archive is truncated or corrupt
 */
export function tarEntries(file: string): AsyncIterable<TarEntry> {
  // The casts are needed because the types of tar-stream lack this option, and do not declare its streams as
  // compatible with Node's.
  const tar = extract({ filenameEncoding: "latin1" } as object);
  pipeline(createReadStream(file), createGunzip(), tar as unknown as NodeJS.WritableStream, () => undefined);
  return tar as AsyncIterable<unknown> as AsyncIterable<TarEntry>;
}
