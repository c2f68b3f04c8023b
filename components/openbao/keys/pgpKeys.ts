import { readFileSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { clean } from "../../text/text.ts";
import { pgpFile } from "./pgpPackets.ts";

/** The PGP public key of a key holder, which is used to encrypt that holder's key share. */
export interface PgpKey {
  readonly fingerprint: string;
  readonly person: string;
  /** The binary public key in base64, which is the format that OpenBao expects. */
  readonly base64: string;
}

/** Describes why a configured PGP key cannot be used to encrypt a key share. */
export interface PgpProblem {
  /** The key's 0-based index in the configured list. */
  readonly at: number;
  readonly found: string;
  readonly expected: string;
}

const MAX_BYTES = 1024 * 1024;
/**
 * Matches a PGP key that is given inline as base64. The minimum length keeps a file name from matching by
 * accident.
 */
const BASE64 = /^[A-Za-z0-9+/]{200,}={0,2}$/;
const ARMOR =
  /-----BEGIN PGP (PUBLIC|PRIVATE) KEY BLOCK-----\r?\n(?:\S.*\r?\n)*\s*\r?\n([A-Za-z0-9+/=\s]+?)(?:\r?\n=\S{4})?\s*-----END/;
const PUBLIC = "a PGP public key: gpg --export ADDRESS > FILE";

/**
 * Reads and validates the configured PGP public keys. This finds problems early that OpenBao would report
 * only after it has received the old unseal key. No part of a private key is kept or shown.
 * @param named for each key, its base64 text, or a file path that is absolute or relative to the user's
 * project
 */
export function readPgpKeys(
  named: readonly string[],
  now = new Date(),
): { readonly keys: readonly PgpKey[]; readonly faults: readonly PgpProblem[] } {
  const keys: PgpKey[] = [];
  const faults: PgpProblem[] = [];
  named.forEach((source, at) => {
    const read = BASE64.test(source) ? Buffer.from(source, "base64") : readKeyFile(source);
    const result = typeof read === "string" ? { found: read, expected: PUBLIC } : validateKey(read, now);
    if ("found" in result) return void faults.push({ at, ...result });
    const before = keys.find(({ fingerprint }) => fingerprint === result.fingerprint);
    if (before === undefined) return void keys.push(result);
    const found = `the key of ${before.person}, who is in the list already`;
    faults.push({
      at,
      found,
      expected: "the key of a different person, because each key holder gets one key share",
    });
  });
  return { keys, faults };
}

/** Reads a PGP key file. Returns the key in binary form, or a description of why the file cannot be read. */
function readKeyFile(name: string): Buffer | string {
  const path = resolve(name);
  try {
    const { size } = statSync(path);
    if (size > MAX_BYTES) return `a file of ${size} bytes`;
    const bytes = readFileSync(path);
    const armored = ARMOR.exec(bytes.toString("latin1"));
    return armored === null ? bytes : Buffer.from(armored[2]!, "base64");
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code;
    return code === "ENOENT" ? `no file "${path}"` : `"${path}", which cannot be read (${code ?? "unknown"})`;
  }
}

function validateKey(bytes: Buffer, now: Date): PgpKey | Omit<PgpProblem, "at"> {
  const file = pgpFile(bytes);
  if (file === undefined) return { found: "no PGP key of version 4", expected: PUBLIC };
  if (file.isPrivate)
    return { found: "a private key", expected: `${PUBLIC}. A private key stays with its owner` };
  const [key, another] = file.keys;
  if (key === undefined || another !== undefined)
    return { found: `${file.keys.length} keys in one file`, expected: "one file for each person" };
  const person = clean(key.person, 100);
  const ended = [key.expires, key.encryptsUntil].find((end) => end !== undefined && end <= now);
  const fault = key.isRevoked
    ? "was revoked"
    : ended !== undefined
      ? `expired on ${ended.toISOString().slice(0, 10)}`
      : key.encryptsUntil === undefined
        ? "can sign, but not encrypt"
        : undefined;
  if (fault === undefined) return { fingerprint: key.fingerprint, person, base64: bytes.toString("base64") };
  return { found: `the key of ${person}, which ${fault}`, expected: "a key that can encrypt now" };
}
