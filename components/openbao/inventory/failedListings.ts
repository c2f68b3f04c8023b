// A LIST request that fails says nothing about the items below its path. They are neither present nor deleted.
import { covers } from "./coverage.ts";
import type { Inventory, InventoryEntry } from "./entries.ts";

/** Returns a function that tells whether a failed listing may have kept an item out of this inventory. */
export function hiddenByFailedListing({ unlisted = [] }: Inventory): (entry: InventoryEntry) => boolean {
  return ({ name }) => unlisted.some((folder) => covers(folder, name));
}
