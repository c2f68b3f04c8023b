// Decides which missing items the ordinary activity of clients explains. Clients delete secrets, policies, roles and
// entities all day. They do not usually remove a mount, a certificate authority, or most of what a mount contains.
import { createHash } from "node:crypto";
import { covers } from "./coverage.ts";
import type { EntryKind, Inventory, InventoryEntry } from "./entries.ts";
import { hiddenByFailedListing } from "./failedListings.ts";

/** The kinds of items whose removal is never taken for ordinary activity. */
const STRUCTURE: Partial<Record<EntryKind, string>> = {
  namespace: "a namespace",
  mount: "a mount",
  auth: "an auth method",
  audit: "an audit device",
  "transit-key": "a transit key",
};
/** The same holds for these paths below a secrets engine (see ENGINE_SHAPES), because nobody can create their keys again. */
const AUTHORITIES: readonly (readonly [path: string, what: string])[] = [
  ["issuer", "a PKI issuer or an SSH CA"],
  ["key", "a PKI key"],
  ["config/ca", "an SSH CA"],
];
const PLURALS: Partial<Record<EntryKind, string>> = {
  kv1: "KV secrets",
  kv2: "KV secrets",
  policy: "policies",
  identity: "identities",
  "transit-key": "keys",
};
/** A mount that has shrunk to half or less is suspicious if it has this many items fewer. */
const MIN_SHRINKAGE = 10;
/** A mount that is empty is suspicious if it had this many items. */
const MIN_EMPTIED = 5;

/** Why an item is missing, if clients do not explain it. Many items can share one cause. */
export interface Cause {
  /** An id that `inventory.accepted` can name. It stays the same as long as the earlier inventory does. */
  readonly id: string;
  readonly why: string;
}

/**
 * Returns a function that gives the cause of a missing item, or undefined if a client may simply have deleted the item.
 * @param isExcused tells which items the config allows to differ. They do not count towards a mount's size.
 */
export function findCauses(
  before: Inventory,
  after: Inventory,
  isExcused: (entry: InventoryEntry) => boolean,
): (missing: InventoryEntry) => Cause | undefined {
  const removed = removedMounts(before, after);
  const [sizesBefore, sizesAfter] = [collectionSizes(before, isExcused), collectionSizes(after, isExcused)];
  const [wasHidden, isHidden] = [hiddenByFailedListing(before), hiddenByFailedListing(after)];
  return (missing) => {
    const parent = folders(missing.mount).find((folder) => removed.has(folder));
    if (parent !== undefined) return removed.get(parent);
    const collections = collectionsOf(missing).map(({ key, plural }) => ({
      ...sizesBefore.get(key)!,
      // New items count, too. A mount whose short-lived secrets have all been replaced by others has not shrunk.
      left: sizesAfter.get(key)?.size ?? 0,
      plural,
    }));
    if (isHidden(missing)) {
      const { id, plural } = collections[0]!;
      return wasHidden(missing) ? undefined : { id, why: `the ${plural} of a mount can no longer be listed` };
    }
    const shrunk = collections.find(({ size, left }) => hasShrunk(size, left));
    return (
      removal(missing) ??
      (shrunk && {
        id: shrunk.id,
        why: `a mount had ${shrunk.size} ${shrunk.plural}, and now has ${shrunk.left}`,
      })
    );
  };
}

function hasShrunk(size: number, left: number): boolean {
  return left === 0 ? size >= MIN_EMPTIED : left * 2 <= size && size - left >= MIN_SHRINKAGE;
}

/** Returns the cause for an item that must not be missing even if it is the only one, and undefined for any other item. */
function removal({ id, kind, mount, name }: InventoryEntry): Cause | undefined {
  const what =
    kind === "engine-item" ? AUTHORITIES.find(([path]) => covers(mount + path, name))?.[1] : STRUCTURE[kind];
  return what === undefined ? undefined : { id, why: `${what} is missing` };
}

/** Returns the mounts, auth methods and namespaces that are missing, by the path below which their content was. */
function removedMounts(before: Inventory, after: Inventory): Map<string, Cause> {
  const isMount = ({ kind }: InventoryEntry) => kind === "mount" || kind === "auth" || kind === "namespace";
  const present = new Set(after.entries.filter(isMount).map(({ id }) => id));
  const contentPath = ({ mount, name }: InventoryEntry) =>
    mount.slice(0, -"sys/".length) + name.slice(mount.length).replace(/^(mounts|namespaces)\//, "");
  const missing = before.entries.filter((entry) => isMount(entry) && !present.has(entry.id));
  return new Map(missing.map((entry) => [contentPath(entry), removal(entry)!]));
}

/** Returns the folders of a path from the top down, such as "a/" and "a/b/" for "a/b/". */
function folders(path: string): string[] {
  return [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index + 1));
}

/**
 * Returns the collections in which an item is counted. The first has all items of its kind in its mount. Identity groups are
 * also counted by themselves, because the many entities in their mount would hide their loss.
 */
function collectionsOf({ kind, mount, name }: InventoryEntry): { key: string; plural: string }[] {
  const all = { key: `${kind} ${mount}`, plural: PLURALS[kind] ?? "roles and settings" };
  const isGroup = kind === "identity" && covers(`${mount}group/id`, name);
  return isGroup ? [all, { key: `groups ${mount}`, plural: "groups" }] : [all];
}

/** Counts the items of each collection. A collection's id comes from its first item's id, so it reveals no name. */
function collectionSizes(
  { entries }: Inventory,
  isExcused: (entry: InventoryEntry) => boolean,
): Map<string, { id: string; size: number }> {
  const sizes = new Map<string, { id: string; size: number }>();
  for (const entry of entries)
    for (const [at, { key }] of collectionsOf(entry).entries()) {
      // One item can be the first of two collections, and accepting one of them must not accept the other.
      const collection = sizes.get(key) ?? {
        id: createHash("sha256")
          .update(at === 0 ? entry.id : `${at} ${entry.id}`)
          .digest("base64url"),
        size: 0,
      };
      if (!isExcused(entry)) collection.size++;
      sizes.set(key, collection);
    }
  return sizes;
}
