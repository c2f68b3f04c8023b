// Encrypts data so that only a holder of the token or of the unseal key can read it. The data has a random key of its own,
// which is stored once for each of these credentials, encrypted with it.
import { createCipheriv, createDecipheriv, randomBytes, scryptSync } from "node:crypto";
import { reveal, type Credential } from "./concealed.ts";
import { keyBytes } from "./shamir.ts";

const CIPHER = "aes-256-gcm";
const [KEY_BYTES, NONCE_BYTES, TAG_BYTES] = [32, 12, 16];

export const OPENERS = ["token", "unsealKey"] as const;
export type Opener = (typeof OPENERS)[number];

/** A salt, and the key of the data as each credential has encrypted it. All are in base64. */
export type Lock = { readonly salt: string } & Readonly<Partial<Record<Opener, string>>>;

export function lockData(
  plain: Buffer,
  credentials: Readonly<Record<Opener, Credential | undefined>>,
): { lock: Lock; ciphertext: Buffer } {
  const [key, salt] = [randomBytes(KEY_BYTES), randomBytes(16).toString("base64")];
  const wrapped = OPENERS.flatMap((opener) => {
    const credential = credentials[opener];
    if (credential === undefined) return [];
    return [[opener, encrypt(derive(opener, credential, salt), key).toString("base64")] as const];
  });
  return { lock: { salt, ...Object.fromEntries(wrapped) }, ciphertext: encrypt(key, plain) };
}

/**
 * @returns undefined if the data was not locked with this credential
 * @throws Error if the ciphertext is damaged
 */
export function unlockData(
  lock: Lock,
  ciphertext: Buffer,
  opener: Opener,
  credential: Credential,
): Buffer | undefined {
  let key: Buffer;
  try {
    key = decrypt(derive(opener, credential, lock.salt), Buffer.from(lock[opener] ?? "", "base64"));
  } catch {
    return undefined;
  }
  return decrypt(key, ciphertext);
}

/** An administrator can choose the text of a token, so a guess has to be expensive. An unseal key may be in hex or base64. */
function derive(opener: Opener, credential: Credential, salt: string): Buffer {
  const text = reveal(credential);
  return scryptSync((opener === "unsealKey" && keyBytes(text)) || text, `${opener} ${salt}`, KEY_BYTES);
}

function encrypt(key: Buffer, plain: Buffer): Buffer {
  const nonce = randomBytes(NONCE_BYTES);
  const cipher = createCipheriv(CIPHER, key, nonce);
  return Buffer.concat([nonce, cipher.update(plain), cipher.final(), cipher.getAuthTag()]);
}

function decrypt(key: Buffer, sealed: Buffer): Buffer {
  const decipher = createDecipheriv(CIPHER, key, sealed.subarray(0, NONCE_BYTES), {
    authTagLength: TAG_BYTES,
  });
  decipher.setAuthTag(sealed.subarray(-TAG_BYTES));
  return Buffer.concat([decipher.update(sealed.subarray(NONCE_BYTES, -TAG_BYTES)), decipher.final()]);
}
