import { isDeepStrictEqual } from "node:util";
import { isMap } from "../../cluster/fields.ts";

/**
 * The placeholder for a Flux variable whose value this program cannot know, such as one from a Secret. It
 * is a private-use Unicode character, so it does not occur in real text.
 */
export const UNKNOWN = "\uE000";

/**
 * A path at which two sets of Helm values differ. The values themselves are not included, because they may be
 * secrets.
 */
export interface ValueDifference {
  readonly path: readonly string[];
  readonly kind: "missing" | "extra" | "different";
}

/**
 * Compares rendered Helm values with live values, recursively. "missing" means that only the live values have
 * a path, and "extra" that only the rendered values have it.
 * @param only the path prefixes to compare, such as `OWNED_VALUES`. @default everything
 */
export function valueDifferences(
  rendered: unknown,
  live: unknown,
  only?: readonly (readonly string[])[],
): ValueDifference[] {
  const all = differences(rendered, live, []);
  if (only === undefined) return all;
  const within = (prefix: readonly string[], path: readonly string[]): boolean =>
    prefix.slice(0, path.length).every((key, at) => key === path[at]);
  return all.filter(({ path }) => only.some((prefix) => within(prefix, path)));
}

/** Formats a difference for a report, as `PATH (different)`, for example. */
export function differenceLine({ path, kind }: ValueDifference): string {
  return `${path.join(".") || "(all)"} (${kind})`;
}

function differences(rendered: unknown, live: unknown, path: readonly string[]): ValueDifference[] {
  if (rendered === undefined && live === undefined) return [];
  if (matchesWithUnknowns(rendered, live)) return [];
  if (live === undefined) return [{ path, kind: "extra" }];
  if (rendered === undefined) return [{ path, kind: "missing" }];
  if (!isMap(rendered) || !isMap(live)) {
    return isDeepStrictEqual(rendered, live) ? [] : [{ path, kind: "different" }];
  }
  const keys = [...new Set([...Object.keys(rendered), ...Object.keys(live)])];
  const own = (node: Record<string, unknown>, key: string): unknown =>
    Object.hasOwn(node, key) ? node[key] : undefined;
  return keys.flatMap((key) => differences(own(rendered, key), own(live, key), [...path, key]));
}

/**
 * Returns true if the rendered value contains unknown Flux variables and matches the live value when they are
 * treated as wildcards. A wildcard matches no line break, because Flux removes line breaks from variables.
 */
function matchesWithUnknowns(rendered: unknown, live: unknown): boolean {
  if (typeof rendered !== "string" || !rendered.includes(UNKNOWN)) return false;
  if (typeof live === "object" && live !== null) return false;
  const known = rendered.split(UNKNOWN).map((text) => RegExp.escape(text));
  return new RegExp(`^${known.join(".*")}$`).test(String(live ?? ""));
}
