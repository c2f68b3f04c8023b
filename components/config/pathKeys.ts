// Handles config keys that were set without --path. In that case `pulumi config set tls.serverName x` stores
// one top-level key with a dot in its name, instead of a nested key.
import { configSchema } from "./configSchema.ts";

type Container = Record<PropertyKey, unknown>;

/** True for a top-level key whose name is a path into one of the config's objects or lists. */
export function isPathKey(key: string): boolean {
  const [, first = ""] = /^(\w+)(?:\.[A-Za-z][-\w]*|\[\d\d?\]){1,6}$/.exec(key) ?? [];
  return Object.hasOwn(configSchema.shape, first);
}

/**
 * Moves each key that was set without --path to the nested position that its name describes, so that the
 * mistake causes no follow-up errors.
 */
export function withPathKeys(values: Readonly<Record<string, unknown>>): Record<string, unknown> {
  const entries = Object.entries(structuredClone(values));
  const nested = Object.fromEntries(entries.filter(([key]) => !isPathKey(key)));
  for (const [key, value] of entries.filter(([key]) => isPathKey(key))) {
    const path = key.split(/[.[\]]+/).filter((part) => part !== "");
    let parent: Container = nested;
    for (const [at, part] of path.slice(0, -1).entries()) {
      const child = Object.hasOwn(parent, part) ? parent[part] : undefined;
      if (typeof child !== "object" || child === null) parent[part] = /^\d/.test(path[at + 1]!) ? [] : {};
      parent = parent[part] as Container;
    }
    // Only indexes are set on a list, because assigning text to its member "length" would throw.
    if (!Array.isArray(parent) || /^\d/.test(path.at(-1)!)) parent[path.at(-1)!] = value;
  }
  return nested;
}
