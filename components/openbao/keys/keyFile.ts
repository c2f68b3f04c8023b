// Reads the key file: the local file that the config key `keyFile` names. It has the output of
// `bao operator init`, or only the key shares. No error from this file quotes the file's content.
import { resolve } from "node:path";
import { clean } from "../../text/text.ts";
import { readSmallFile } from "../../local/textFile.ts";
import { combinedKey, keysInText, NoKey, tokenInText, type UnsealKey } from "./keySecret.ts";
import { keyBytes } from "./shamir.ts";
import { MAX_STORED_BYTES, storedKeys } from "./storedKeys.ts";
import { conceal, type Concealed } from "./concealed.ts";

const MAX_SHARES = 255;

export interface KeyFileContent extends UnsealKey {
  /** The unseal key, or all key shares. With auto-unseal, these are the recovery keys. */
  readonly shares: readonly Concealed[];
  /** The root token, if the file has the whole output of `bao operator init`. */
  readonly rootToken?: Concealed;
}

/** Returns the words with which messages refer to the key file. */
export function describeKeyFile(file: string): string {
  return `the key file "${clean(file)}"`;
}

/**
 * Reads the key shares and the root token into memory.
 * @param file a path that is absolute or relative to the user's project
 * @throws NoKey with the file's path, but never its content
 */
export function readKeyFile(file: string): KeyFileContent {
  const place = describeKeyFile(resolve(file));
  const text = readText(file);
  const keys = keysInText(text);
  if (keys.fault !== undefined) throw new NoKey(`${place} ${keys.fault}`);
  const fault = problemOfSizes(keys.value);
  if (fault !== undefined) throw new NoKey(`${place} ${fault}`);
  const shares = keys.value.map(conceal);
  const names = shares.map((_, at) => `share ${at + 1}`);
  const unsealKey = shares.length === 1 ? shares[0]! : combinedKey(place, names, shares);
  const rootToken = tokenIn(text);
  return { unsealKey, shares, names, ...(rootToken !== undefined && { rootToken }) };
}

/**
 * Reads only the root token. Returns undefined if the file has none. With auto-unseal, the file may have a
 * token but no keys.
 * @throws NoKey if the file cannot be read
 */
export function readKeyFileToken(file: string): Concealed | undefined {
  return tokenIn(readText(file));
}

function tokenIn(text: string): Concealed | undefined {
  // A file with a single value has the unseal key, which must never be sent as a token.
  if (storedKeys(text) === undefined) return undefined;
  const token = tokenInText(text);
  return token.fault === undefined ? conceal(token.value) : undefined;
}

function problemOfSizes(shares: readonly string[]): string | undefined {
  if (shares.length > MAX_SHARES) return `has ${shares.length} keys, but OpenBao makes at most ${MAX_SHARES}`;
  const sizes = shares.map((share) => keyBytes(share)?.length ?? 0);
  const at = sizes.findIndex((bytes) => bytes < 16 || bytes > 64);
  if (at < 0) return undefined;
  const bytes = sizes[at]!;
  const which = shares.length === 1 ? "a value" : `a key share (number ${at + 1})`;
  if (bytes === 0) return `contains ${which} that is neither hex nor base64`;
  return `contains ${which} of ${bytes} bytes, which ${bytes < 16 ? "is too short" : "may be encrypted, or encoded twice"}`;
}

/** @throws NoKey */
function readText(file: string): string {
  try {
    return readSmallFile(file, MAX_STORED_BYTES);
  } catch (error) {
    throw new NoKey(`${describeKeyFile(resolve(file))} ${(error as Error).message}`);
  }
}
