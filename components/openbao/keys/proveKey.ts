import { createDecipheriv, createHash, createHmac } from "node:crypto";
import { combineShares, keyBytes } from "./shamir.ts";
import { reveal, type Credential } from "./concealed.ts";
import { firstField } from "../protobuf.ts";

/** The two storage entries that OpenBao decrypts when it unseals, in their encrypted form. */
export interface SealedEntries {
  /**
   * The entry `core/hsm/barrier-unseal-keys`: the root key, encrypted with the unseal key. Absent in stores
   * that were created before Vault 1.3.
   */
  readonly storedKeys?: Buffer;
  /** The entry `core/keyring`: the data encryption keys, encrypted with the root key. */
  readonly keyring: Buffer;
}

export type KeyProof =
  | { readonly proven: true; /** Data keys in the keyring. */ readonly terms: number }
  | { readonly proven: false; readonly reason: "wrong-key" | "unknown-format"; readonly why: string };

const KEYRING_PATH = "core/keyring";
const NONCE = 12;
const TAG = 16;

class UnknownFormat extends Error {}
class WrongKey extends Error {}

/**
 * Verifies an unseal key offline, by the same steps as `bao operator unseal`: it combines the shares into the
 * unseal key, decrypts the root key, and decrypts the keyring. Both decryptions use authenticated AES-GCM, so
 * success proves that the key is correct (hazard F24). No key is retained, or included in `why`.
 * Source: OpenBao's vault/core.go (unsealKeyToRootKey), vault/seal.go (readStoredKeys) and
 * vault/barrier_aes_gcm.go.
 */
export function proveKey(shares: readonly Credential[], entries: SealedEntries): KeyProof {
  const secrets: Buffer[] = [];
  const wipeLater = (buffer: Buffer): Buffer => {
    secrets.push(buffer);
    return buffer;
  };
  try {
    const parts = shares.map((share) => wipeLater(decodeKey(reveal(share))));
    const unsealKey = parts.length === 1 ? parts[0]! : wipeLater(combine(parts));
    const rootKey =
      entries.storedKeys === undefined
        ? unsealKey
        : wipeLater(decryptRootKey(unsealKey, entries.storedKeys, wipeLater));
    return { proven: true, terms: countTerms(wipeLater(decryptKeyring(rootKey, entries.keyring))) };
  } catch (error) {
    if (error instanceof WrongKey) return { proven: false, reason: "wrong-key", why: error.message };
    if (error instanceof UnknownFormat)
      return { proven: false, reason: "unknown-format", why: error.message };
    throw error;
  } finally {
    for (const buffer of secrets) buffer.fill(0);
  }
}

/**
 * Returns an identifier of the store: the SHA-256 of its encrypted root key, or of its keyring in an old
 * store. It reveals nothing about the keys.
 */
export function storeDigest(entries: SealedEntries): string {
  return createHash("sha256")
    .update(entries.storedKeys ?? entries.keyring)
    .digest("hex");
}

/**
 * Returns a fingerprint that identifies an unseal key for one store. The unseal key is used as the HMAC key
 * and has at least 128 bits, so it cannot be guessed from the fingerprint.
 */
export function keyFingerprint(unsealKey: Credential, store: string): string | undefined {
  const key = keyBytes(reveal(unsealKey));
  if (key === undefined || key.length < 16) return undefined;
  try {
    return createHmac("sha256", key)
      .update(`openbao-raft-migration key proof ${store}`)
      .digest()
      .subarray(0, 16)
      .toString("hex");
  } finally {
    key.fill(0);
  }
}

function decodeKey(text: string): Buffer {
  const key = keyBytes(text);
  if (key === undefined) throw new WrongKey("the key is neither hex nor base64");
  return key;
}

function combine(shares: readonly Buffer[]): Buffer {
  try {
    return combineShares(shares);
  } catch (error) {
    throw new WrongKey((error as Error).message);
  }
}

/**
 * Decrypts the root key. The entry is a protobuf BlobInfo message whose field 1 contains the nonce, the
 * ciphertext and the tag. The plaintext is a JSON list with one base64 key.
 */
function decryptRootKey(unsealKey: Buffer, entry: Buffer, wipeLater: (buffer: Buffer) => Buffer): Buffer {
  const blob = firstField(entry);
  if (blob === undefined) throw new UnknownFormat("the stored keys are not in the known format");
  const plain = wipeLater(
    decrypt(unsealKey, blob.subarray(0, NONCE), blob.subarray(NONCE), undefined, "the root key"),
  );
  const keys = parseDecrypted(plain, "the stored keys");
  if (!Array.isArray(keys) || keys.length !== 1 || typeof keys[0] !== "string") {
    throw new UnknownFormat("the stored keys are not a list of one key");
  }
  return Buffer.from(keys[0], "base64");
}

/**
 * Decrypts the keyring. The entry consists of a 4-byte term, a 1-byte version, the nonce, the ciphertext and
 * the tag. Version 2 also authenticates the entry's storage path.
 */
function decryptKeyring(rootKey: Buffer, entry: Buffer): Buffer {
  const version = entry[4];
  if (entry.length < 5 + NONCE + TAG || (version !== 1 && version !== 2)) {
    throw new UnknownFormat(`the keyring has ${entry.length} bytes and version ${version ?? "none"}`);
  }
  const aad = version === 2 ? Buffer.from(KEYRING_PATH) : undefined;
  return decrypt(rootKey, entry.subarray(5, 5 + NONCE), entry.subarray(5 + NONCE), aad, "the keyring");
}

function countTerms(keyring: Buffer): number {
  const keys = (parseDecrypted(keyring, "the keyring") as { Keys?: unknown } | null)?.Keys;
  if (!Array.isArray(keys) || keys.length === 0) throw new UnknownFormat("the keyring lists no key");
  return keys.length;
}

function decrypt(key: Buffer, nonce: Buffer, sealed: Buffer, aad: Buffer | undefined, what: string): Buffer {
  if (![16, 24, 32].includes(key.length))
    throw new WrongKey(`a key of ${key.length} bytes is not a valid AES key`);
  if (nonce.length < NONCE || sealed.length < TAG) throw new UnknownFormat(`${what} is too short`);
  const decipher = createDecipheriv(`aes-${(key.length * 8) as 128 | 192 | 256}-gcm`, key, nonce);
  decipher.setAuthTag(sealed.subarray(-TAG));
  if (aad !== undefined) decipher.setAAD(aad);
  const plain = decipher.update(sealed.subarray(0, -TAG));
  try {
    decipher.final();
  } catch {
    plain.fill(0);
    throw new WrongKey(`the key does not decrypt ${what} (message authentication failed)`);
  }
  return plain;
}

/**
 * Parses a decrypted entry as JSON. The parser's error is discarded, because its message could quote the
 * decrypted keys.
 */
function parseDecrypted(plain: Buffer, what: string): unknown {
  try {
    return JSON.parse(plain.toString("utf8")) as unknown;
  } catch {
    throw new UnknownFormat(`${what} are not JSON once decrypted`);
  }
}
