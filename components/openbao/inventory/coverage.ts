import type { Inventory } from "./entries.ts";

/** Entries that OpenBao creates in every new store. */
const BUILT_IN = new Set([
  "sys/mounts/sys/",
  "sys/mounts/identity/",
  "sys/mounts/cubbyhole/",
  "sys/auth/token/",
  "sys/policies/acl/default",
  "sys/policies/acl/root",
  "identity/oidc/provider/default",
  "identity/oidc/assignment/allow_all",
  "identity/oidc/key/default",
]);

/**
 * An item of the old store. Before a migration that starts with an empty store (reseed) leaves the old one
 * behind, the config must declare the item as either rebuilt or discarded.
 */
interface Content {
  readonly kind: string;
  readonly mount: string;
  readonly name: string;
}

export interface Coverage {
  readonly rebuilt: number;
  readonly discarded: number;
  /**
   * The entries that are declared neither as rebuilt nor as discarded, counted by mount and kind. Entry names
   * are omitted.
   */
  readonly uncovered: readonly { readonly mount: string; readonly kind: string; readonly entries: number }[];
}

/**
 * Counts which entries of the old store the user's Jobs recreate in the new, empty store, which the config
 * discards, and which the config does not mention (hazard I48).
 */
export function coverage(
  entries: readonly Content[],
  rebuilds: readonly string[],
  discard: readonly string[],
): Coverage {
  let rebuilt = 0;
  let discarded = 0;
  const uncoveredByMount = new Map<string, { mount: string; kind: string; entries: number }>();
  for (const entry of entries) {
    // Audit devices need no rebuilding, because they are declared in the server config, which is kept.
    if (entry.kind === "audit" || BUILT_IN.has(entry.name)) continue;
    if (rebuilds.some((prefix) => covers(prefix, entry.name))) rebuilt++;
    else if (discard.some((prefix) => covers(prefix, entry.name))) discarded++;
    else {
      const key = `${entry.mount} ${entry.kind}`;
      const group = uncoveredByMount.get(key) ?? { mount: entry.mount, kind: entry.kind, entries: 0 };
      uncoveredByMount.set(key, { ...group, entries: group.entries + 1 });
    }
  }
  const uncovered = [...uncoveredByMount.values()].sort((a, b) => (a.mount < b.mount ? -1 : 1));
  return { rebuilt, discarded, uncovered };
}

/**
 * Returns all entries of an inventory, plus one item for each mount or path that it could not read. A
 * migration that starts with an empty store would lose that unread content too.
 */
export function contentOf({ entries, notCompared }: Inventory): readonly Content[] {
  // Remove the reason in parentheses that follows each path.
  const paths = notCompared.map((what) => what.replace(/ \([^()]*\)$/, ""));
  return [...entries, ...paths.map((path) => ({ kind: "unread", mount: path, name: path }))];
}

/**
 * Returns true if `name` equals `prefix` or is below it. For example, "secret/app" covers "secret/app/db" but
 * not "secret/application".
 */
export function covers(prefix: string, name: string): boolean {
  return name === prefix || name.startsWith(prefix.endsWith("/") ? prefix : `${prefix}/`);
}
