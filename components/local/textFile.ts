import { readFileSync, statSync } from "node:fs";

export function readTextFile(file: string): string {
  return decodeText(readFileSync(file));
}

/**
 * Reads a file that the user has named, which may be the wrong one, and of any size.
 * @throws Error whose message completes a sentence that begins with the file, and never quotes the content
 */
export function readSmallFile(file: string, maxBytes: number): string {
  try {
    const stats = statSync(file);
    if (!stats.isFile()) throw new Error("is not a regular file");
    if (stats.size > maxBytes) throw new Error(`has ${stats.size} bytes, but may have at most ${maxBytes}`);
    return readTextFile(file);
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    if (code === undefined) throw cause;
    throw new Error(code === "ENOENT" ? "does not exist" : `cannot be read (${code})`, { cause });
  }
}

/**
 * Decodes text as UTF-16 if it starts with a UTF-16 byte-order mark, and otherwise as UTF-8. PowerShell's `>`
 * writes UTF-16.
 */
export function decodeText(bytes: Buffer): string {
  const mark = bytes.toString("hex", 0, 2);
  const encoding = mark === "fffe" ? "utf-16le" : mark === "feff" ? "utf-16be" : "utf-8";
  return new TextDecoder(encoding).decode(bytes);
}
