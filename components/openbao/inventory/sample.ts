// Chooses the KV secrets whose values are compared in a large store. The migration method migrate verifies every storage
// entry by its hash, and opens those whose names could change, so reading through the API only has to show that each mount
// loads. The other KV v2 secrets are never decrypted. The trial of a rollback reads a sample too, and step rollback-compare
// decrypts the others once OpenBao is available again.
import type { Inventory, InventoryEntry } from "./entries.ts";

/** A store with at most this many items is compared completely. */
export const MAX_SMALL_STORE = 10_000;
const SECRETS_PER_MOUNT = 100;

export function isLargeStore({ entries }: Inventory): boolean {
  return entries.length > MAX_SMALL_STORE;
}

/**
 * Returns the names of the secrets with the lowest ids in each mount. An id is a keyed digest, so the choice is spread over
 * the mount, and nearly the same for each listing.
 */
export function sampleOf(secrets: readonly InventoryEntry[]): Set<string> {
  const counts = new Map<string, number>();
  const isChosen = ({ mount }: InventoryEntry): boolean => {
    counts.set(mount, (counts.get(mount) ?? 0) + 1);
    return counts.get(mount)! <= SECRETS_PER_MOUNT;
  };
  const byId = secrets.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  return new Set(byId.filter(isChosen).map(({ name }) => name));
}
