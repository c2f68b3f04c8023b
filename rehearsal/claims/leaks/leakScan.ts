import { closeSync, lstatSync, openSync, readdirSync, readSync } from "node:fs";
import { join } from "node:path";
import { constants, gunzipSync, inflateSync } from "node:zlib";

/** A text to search for secrets, and the place where it was found. */
export interface SeenText {
  readonly where: string;
  readonly text: string;
}

const CHUNK = 4 << 20;
/**
 * Size limit for compressed files. No Pulumi state, Pulumi history or Git object of a rehearsal is this
 * large.
 */
const MAX_COMPRESSED = 256 << 20;

/**
 * Returns the encodings in which a secret could leak: plain text, base64 at each byte alignment in both
 * alphabets, hex in upper and lower case, URL-escaped and JSON-escaped.
 */
export function encodingsOf(secret: string): string[] {
  const base64 = [0, 1, 2].map((shift) => {
    const text = Buffer.from("x".repeat(shift) + secret).toString("base64");
    // Cut off the characters at both ends that also encode bits of neighbouring bytes. The remaining
    // characters do not depend on the surrounding text.
    const whole = Math.floor(((shift + Buffer.byteLength(secret)) * 8) / 6);
    return text.slice(shift === 0 ? 0 : shift + 1, whole);
  });
  const hex = Buffer.from(secret).toString("hex");
  const all = [
    secret,
    ...base64,
    ...base64.map((text) => text.replaceAll("+", "-").replaceAll("/", "_")),
    hex,
    hex.toUpperCase(),
    encodeURIComponent(secret),
    JSON.stringify(secret).slice(1, -1),
    // Go's JSON encoder also escapes <, > and &, and some other encoders escape the slash.
    JSON.stringify(secret).slice(1, -1).replace(/[<>&]/g, unicodeEscape),
    JSON.stringify(secret).slice(1, -1).replaceAll("/", "\\/"),
  ];
  return [...new Set(all.filter((form) => form.length >= 6))];
}

/**
 * Returns every file below `roots` that contains one of `secrets`. It decompresses gzip files and Git
 * objects, and does not follow symbolic links. It skips a file that disappears from a folder during the
 * search, because other processes may be using that folder.
 * @param isWanted selects the files to search. @default all files
 * @throws Error if a root does not exist
 */
export function filesWith(
  secrets: readonly string[],
  roots: readonly string[],
  isWanted: (file: string) => boolean = () => true,
): string[] {
  return [...new Set(roots.flatMap(filesBelow))].filter((file) =>
    unlessGone(() => isWanted(file) && fileContains(file, secrets), false),
  );
}

/** Returns the place of each text that contains one of `secrets`. */
export function textsWith(secrets: readonly string[], seen: readonly SeenText[]): string[] {
  return seen.filter(({ text }) => secrets.some((secret) => text.includes(secret))).map(({ where }) => where);
}

/**
 * Returns true if the file contains one of `secrets`. It reads overlapping chunks, so that memory use does
 * not grow with the size of a log.
 */
function fileContains(file: string, secrets: readonly string[]): boolean {
  const overlap = Math.max(0, ...secrets.map((secret) => secret.length));
  const handle = openSync(file, "r");
  try {
    const buffer = Buffer.alloc(CHUNK);
    let tail = "";
    for (let first = true; ; first = false) {
      const length = readSync(handle, buffer, 0, CHUNK, null);
      if (first && isCompressed(buffer.subarray(0, length))) return compressedFileContains(file, secrets);
      if (length === 0) return false;
      const text = tail + buffer.toString("latin1", 0, length);
      if (secrets.some((secret) => text.includes(secret))) return true;
      tail = text.slice(-overlap);
    }
  } finally {
    closeSync(handle);
  }
}

function compressedFileContains(file: string, secrets: readonly string[]): boolean {
  const { size } = lstatSync(file);
  if (size > MAX_COMPRESSED) throw new Error(`${file}: ${size} bytes, too large to be opened and scanned`);
  const bytes = Buffer.alloc(size);
  const handle = openSync(file, "r");
  try {
    readSync(handle, bytes, 0, size, 0);
  } finally {
    closeSync(handle);
  }
  const text = bytes.toString("latin1") + decompress(bytes);
  return secrets.some((secret) => text.includes(secret));
}

/**
 * Decompresses as much as possible, because a file whose writer was killed is truncated. Returns an empty
 * string for bytes that only look compressed; the caller also searches the raw bytes.
 */
function decompress(bytes: Buffer): string {
  const options = { finishFlush: constants.Z_SYNC_FLUSH };
  try {
    return (bytes[0] === 0x1f ? gunzipSync(bytes, options) : inflateSync(bytes, options)).toString("latin1");
  } catch {
    return "";
  }
}

/** Returns true if the bytes start with a gzip header, or with the zlib header of a loose Git object. */
function isCompressed(bytes: Buffer): boolean {
  return (
    (bytes[0] === 0x1f && bytes[1] === 0x8b) || (bytes[0] === 0x78 && (bytes[0] * 256 + bytes[1]!) % 31 === 0)
  );
}

function unicodeEscape(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}

function filesBelow(path: string): string[] {
  const stat = lstatSync(path);
  if (stat.isFile()) return [path];
  if (!stat.isDirectory()) return [];
  return readdirSync(path).flatMap((name) => unlessGone(() => filesBelow(join(path, name)), []));
}

function unlessGone<T>(read: () => T, otherwise: T): T {
  try {
    return read();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return otherwise;
    throw error;
  }
}
