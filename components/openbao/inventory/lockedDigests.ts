// Keeps the digests of a stored inventory from everybody who cannot read the store. The HMAC key is in a Secret, so that ids
// stay the same for whoever continues the migration. With that key and a digest, anybody could test a guess of a value.
import { gunzipSync, gzipSync } from "node:zlib";
import type { Credential } from "../keys/concealed.ts";
import { NoKey } from "../keys/keySecret.ts";
import { lockData, OPENERS, unlockData, type Lock, type Opener } from "../keys/lockedData.ts";
import { NoToken } from "../keys/tokenProblem.ts";
import { isProvenKey, newestProof } from "../keys/unsealMethod.ts";
import { digestOfEntries } from "./digester.ts";
import type { Inventory, InventoryEntry } from "./entries.ts";
import type { StepRecords } from "../../cluster/stepRecords.ts";

export interface Credentials {
  token(): Promise<Credential>;
  keys(): Promise<{ readonly unsealKey: Credential }>;
}

export interface LockedInventory {
  /** The inventory without the digests of its items. */
  readonly listing: Inventory;
  readonly lock: Lock;
  readonly digests: Buffer;
}

/**
 * Locks the digests with the token, and with the unseal key if the journal shows that it opens the store. Any other key, such
 * as a recovery key or an outdated one, gives its holder no access to the values.
 */
export async function lockDigests(
  inventory: Inventory,
  credentials: Credentials,
  records: StepRecords,
): Promise<LockedInventory> {
  const proof = newestProof(records)?.observed;
  const stored = proof?.fingerprint === undefined ? undefined : await find(credentials, "unsealKey");
  const unsealKey = proof !== undefined && isProvenKey(proof, stored) ? stored : undefined;
  const token = await (unsealKey === undefined ? credentials.token() : find(credentials, "token"));
  const plain = gzipSync(JSON.stringify(inventory.entries.map(({ digests }) => digests)));
  const { lock, ciphertext } = lockData(plain, { token, unsealKey });
  return { listing: withDigests(inventory, []), lock, digests: ciphertext };
}

/** Returns the whole inventory, or only its listing if this run has none of the credentials that have locked it. */
export async function unlockDigests(
  { listing, lock, digests }: LockedInventory,
  credentials: Credentials,
): Promise<Inventory> {
  for (const opener of OPENERS.filter((one) => lock[one] !== undefined)) {
    const credential = await find(credentials, opener);
    const plain = credential === undefined ? undefined : unlockData(lock, digests, opener, credential);
    if (plain !== undefined)
      return withDigests(listing, JSON.parse(gunzipSync(plain).toString("utf8")) as string[][]);
  }
  return { ...listing, isLocked: true };
}

function withDigests(inventory: Inventory, digests: readonly InventoryEntry["digests"][]): Inventory {
  const entries = inventory.entries.map((entry, n) => ({ ...entry, digests: digests[n] ?? [] }));
  return { ...inventory, entries, digest: digestOfEntries(entries) };
}

async function find(credentials: Credentials, opener: Opener): Promise<Credential | undefined> {
  try {
    return opener === "token" ? await credentials.token() : (await credentials.keys()).unsealKey;
  } catch (error) {
    if (error instanceof NoToken || error instanceof NoKey) return undefined;
    throw error;
  }
}
