// A LIST request that fails says nothing about the items below its path. They are neither present nor deleted.
import { covers } from "./coverage";
import type { Inventory, InventoryEntry } from "./entries";

const FAILED_LISTING = /^(.*) \(LIST answered \d+\)$/s;

/** Returns the text with which `Inventory.notCompared` records a failed listing. Stored inventories contain this text. */
export function describeFailedListing(path: string, status: number): string {
  return `${path} (LIST answered ${status})`;
}

/** Returns a function that tells whether a failed listing may have kept an item out of this inventory. */
export function hiddenByFailedListing({ notCompared }: Inventory): (entry: InventoryEntry) => boolean {
  const paths = notCompared.flatMap((text) => FAILED_LISTING.exec(text)?.[1] ?? []);
  // The PKI engine lists "issuers" and "keys", but has their items below "issuer/" and "key/".
  const folders = paths.flatMap((path) => [path, path.replace(/\/(issuer|key)s$/, "/$1")]);
  return ({ name }) => folders.some((folder) => covers(folder, name));
}
