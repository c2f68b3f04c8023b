import type { TransitProbe } from "./entries.ts";
import { TokenRefused, type JsonObject } from "./inventoryReader.ts";
import type { InventoryWalk } from "./inventoryWalk.ts";

/**
 * Tests that a transit key can decrypt. If there is an earlier content inventory, its test ciphertext is
 * decrypted again. Otherwise a new test ciphertext is created. Returns undefined for a key that cannot
 * decrypt, or that needs a derivation context.
 * @param settings the key's settings, as returned by the server
 */
export async function probeKey(
  walk: InventoryWalk,
  mount: string,
  key: string,
  settings: JsonObject,
): Promise<TransitProbe | undefined> {
  const { supports_decryption: decrypts, derived, soft_deleted: deleted, imported_key: imported } = settings;
  if (decrypts !== true || derived === true || deleted === true) return undefined;
  // An imported RSA key may consist of only the public key. It can then encrypt, but every attempt to decrypt
  // causes a server error.
  if (imported === true && /^rsa/.test(String(settings["type"]))) return undefined;
  // The material of an external key is in a key service, which a test server must not depend on or call.
  if (settings["type"] === "external-key") return undefined;
  if (walk.probesBefore === undefined) return newProbe(walk, mount, key);
  const before = walk.probesBefore.get(`${walk.namespace}${mount}keys/${key}`);
  // If a client has raised min_decryption_version, the old ciphertext is not expected to decrypt. The
  // comparison reports that change through the key's settings.
  if (before === undefined || versionOf(before) < Number(settings["min_decryption_version"]))
    return undefined;
  return decryptProbe(walk, mount, key, before.ciphertext);
}

/**
 * Creates a test ciphertext with the "datakey" endpoint, which stores nothing and, unlike "encrypt", never
 * creates a missing key. The "wrapped" variant does not return the plaintext.
 */
async function newProbe(walk: InventoryWalk, mount: string, key: string): Promise<TransitProbe | undefined> {
  try {
    const { status, data } = await walk.compute(`${mount}datakey/wrapped/${key}`);
    if (status !== 200) return undefined;
    // Discard the test if the new ciphertext does not decrypt, as happens with an imported public key.
    const probe = await decryptProbe(walk, mount, key, String(data["ciphertext"]));
    return probe.digest === "u" ? undefined : probe;
  } catch (error) {
    if (error instanceof TokenRefused) return undefined;
    throw error;
  }
}

async function decryptProbe(
  walk: InventoryWalk,
  mount: string,
  key: string,
  ciphertext: string,
): Promise<TransitProbe> {
  const { status, data } = await walk.compute(`${mount}decrypt/${key}`, { ciphertext });
  return { ciphertext, digest: status === 200 ? walk.digest(ciphertext, data["plaintext"]) : "u" };
}

/** Returns the key version in a ciphertext's prefix, for example 3 for "vault:v3:...". */
function versionOf({ ciphertext }: TransitProbe): number {
  return Number(/^vault:v(\d+):/.exec(ciphertext)?.[1]);
}
