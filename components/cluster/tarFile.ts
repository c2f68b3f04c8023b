import { createReadStream } from "node:fs";
import { pipeline } from "node:stream";
import { createGunzip } from "node:zlib";
import { extract, type Header } from "tar-stream";

/** It has to be read to its end before the next one comes. */
export type TarEntry = AsyncIterable<Buffer> & { readonly header: Header };

/** The members of a .tar.gz, piece by piece. Names are given byte for byte, as latin1. @throws Error if it is not whole */
export function tarEntries(file: string): AsyncIterable<TarEntry> {
  // The package's types know neither this option, nor that its streams work with Node's.
  const tar = extract({ filenameEncoding: "latin1" } as object);
  pipeline(createReadStream(file), createGunzip(), tar as unknown as NodeJS.WritableStream, () => undefined);
  return tar as AsyncIterable<unknown> as AsyncIterable<TarEntry>;
}
