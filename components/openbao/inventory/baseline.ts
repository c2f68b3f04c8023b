// Builds the inventory with which the server is compared after the cutover. No item may drop out of it unnoticed, because
// nothing would miss that item later.
import { compareInventory, shownId } from "./compareInventory.ts";
import { digestOfEntries } from "./digester.ts";
import type { Inventory, InventoryEntry } from "./entries.ts";
import { hiddenByFailedListing } from "./failedListings.ts";
import { isSecret } from "./inventory.ts";

/**
 * Combines a listing of the live server, which has only the names of the KV secrets, with a later inventory that has their
 * values. A secret that the later one lacks keeps its name in the result, unless a client's delete explains its absence.
 */
export function withValues(listing: Inventory, values: Inventory): Inventory {
  const { lost, notCompared } = compareInventory(listing, values, { volatile: [], inUse: true });
  const unread = new Set([...lost, ...notCompared.entries].map(({ id }) => id));
  const kept = listing.entries.filter((entry) => !isSecret(entry) || unread.has(shownId(entry)));
  return withEntries({ ...listing, takenAt: values.takenAt }, [...kept, ...values.entries.filter(isSecret)]);
}

/** Adds the names that an earlier inventory has below the paths that the server has now failed to list. */
export function withUnlistedNames(inventory: Inventory, earlier: Inventory | undefined): Inventory {
  if (earlier?.keyId !== inventory.keyId) return inventory;
  const names = earlier.entries.filter(hiddenByFailedListing(inventory)).map(nameOnly);
  return withEntries(inventory, [...names, ...inventory.entries]);
}

/**
 * Removes the creation time of the secrets that were created while the file storage was being copied. The copy may have the
 * metadata of such a secret together with the value of a deleted secret of the same name.
 * @param copiedAt when the copy began, in seconds since 1970 by the clock of the server's node
 */
export function withoutRecentCreationTimes(copy: Inventory, copiedAt: number): Inventory {
  const entries = copy.entries.map(({ created, ...entry }) =>
    created !== undefined && Date.parse(created) < copiedAt * 1000 ? { ...entry, created } : entry,
  );
  return { ...copy, entries };
}

/**
 * Keeps only the names of the transit keys that rotate automatically. The server of a copy may have rotated one, and the real
 * server would then have another key under the same version number.
 */
export function withoutRotatingKeys(copy: Inventory): Inventory {
  const rotating = copy.entries.filter(({ kind, hasTimer }) => kind === "transit-key" && hasTimer);
  return withEntries(copy, [...copy.entries, ...rotating.map(nameOnly)]);
}

function nameOnly({ id, kind, mount, name }: InventoryEntry): InventoryEntry {
  return { id, kind, mount, name, digests: [] };
}

/** Replaces the items of an inventory. Of two items with the same id, the later one is kept. */
function withEntries(inventory: Inventory, all: readonly InventoryEntry[]): Inventory {
  const entries = [...new Map(all.map((entry) => [entry.id, entry])).values()];
  entries.sort((a, b) => (a.id < b.id ? -1 : 1));
  return { ...inventory, entries, digest: digestOfEntries(entries) };
}
