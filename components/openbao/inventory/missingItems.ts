// Decides which missing items the ordinary activity of clients explains. Clients delete secrets, policies, roles and
// entities all day. They do not usually remove a mount, or most of what a mount contains.
import { createHash } from "node:crypto";
import type { EntryKind, Inventory, InventoryEntry } from "./entries";
import { hiddenByFailedListing } from "./failedListings";

/** The kinds of items whose removal is never taken for ordinary activity. */
const STRUCTURE: readonly EntryKind[] = ["namespace", "mount", "auth", "audit", "transit-key"];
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
  const [sizesBefore, sizesAfter] = [groupSizes(before, isExcused), groupSizes(after, isExcused)];
  const [wasHidden, isHidden] = [hiddenByFailedListing(before), hiddenByFailedListing(after)];
  return (missing) => {
    const parent = folders(missing.mount).find((folder) => removed.has(folder));
    if (parent !== undefined) return removed.get(parent);
    const { id, size } = sizesBefore.get(groupOf(missing))!;
    if (isHidden(missing))
      return wasHidden(missing)
        ? undefined
        : {
            id,
            why: `the ${PLURALS[missing.kind] ?? "roles and settings"} of a mount can no longer be listed`,
          };
    if (STRUCTURE.includes(missing.kind)) return removal(missing);
    // New items count, too. A mount whose short-lived secrets have all been replaced by others has not shrunk.
    const left = sizesAfter.get(groupOf(missing))?.size ?? 0;
    const hasShrunk = left === 0 ? size >= MIN_EMPTIED : left * 2 <= size && size - left >= MIN_SHRINKAGE;
    return hasShrunk
      ? {
          id,
          why: `a mount had ${size} ${PLURALS[missing.kind] ?? "roles and settings"}, and now has ${left}`,
        }
      : undefined;
  };
}

function removal({ id, kind }: InventoryEntry): Cause {
  const names: Partial<Record<EntryKind, string>> = {
    auth: "an auth method",
    audit: "an audit device",
    "transit-key": "a transit key",
  };
  return { id, why: `${names[kind] ?? `a ${kind}`} is missing` };
}

/** Returns the mounts, auth methods and namespaces that are missing, by the path below which their content was. */
function removedMounts(before: Inventory, after: Inventory): Map<string, Cause> {
  const isMount = ({ kind }: InventoryEntry) => kind === "mount" || kind === "auth" || kind === "namespace";
  const present = new Set(after.entries.filter(isMount).map(({ id }) => id));
  const contentPath = ({ mount, name }: InventoryEntry) =>
    mount.slice(0, -"sys/".length) + name.slice(mount.length).replace(/^(mounts|namespaces)\//, "");
  const missing = before.entries.filter((entry) => isMount(entry) && !present.has(entry.id));
  return new Map(missing.map((entry) => [contentPath(entry), removal(entry)]));
}

/** Returns the folders of a path from the top down, such as "a/" and "a/b/" for "a/b/". */
function folders(path: string): string[] {
  return [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index + 1));
}

function groupOf({ kind, mount }: InventoryEntry): string {
  return `${kind} ${mount}`;
}

/** Counts the items of each kind in each mount. A group's id comes from its first item's id, so it reveals no name. */
function groupSizes(
  { entries }: Inventory,
  isExcused: (entry: InventoryEntry) => boolean,
): Map<string, { id: string; size: number }> {
  const groups = new Map<string, { id: string; size: number }>();
  for (const entry of entries) {
    const group = groups.get(groupOf(entry)) ?? {
      id: createHash("sha256").update(entry.id).digest("base64url"),
      size: 0,
    };
    if (!isExcused(entry)) group.size++;
    groups.set(groupOf(entry), group);
  }
  return groups;
}
