// Paths in a repository, and what their names suggest. Each is relative to the top folder, which is "".
import { posix } from "node:path";

const BASE = /^_?(bases?|common|shared|components)$/;
/** A folder named "common" or "shared" is left out, because that can also be the name of a cluster. */
const ONLY_BASE = /^_?(bases?|components)$/;
const GROUP_OF_ENVIRONMENTS = /^(overlays|clusters|envs?|environments|providers|stages)$/;
const ENVIRONMENT = /^(prod|production|staging|stage|dev|development|test|qa|uat)([-_].*)?$/;
const UNUSED = /^[._]?(docs?|examples?|samples?|archived?)$/;
/** This folder installs a cluster's first objects, before a controller takes them over. */
const BOOTSTRAP = /^((k8s|kubernetes)\/)?bootstrap$/;
/** A regular expression with more wildcards could take very long to fail. */
const MAX_WILDCARDS = 5;

/** Resolves `path` from `folder`. Returns undefined for a URL, and for a path that leaves the repository. */
export function joinPath(folder: string, path: string): string | undefined {
  if (/:\/\/|^git@/.test(path)) return undefined;
  const joined = posix.join(".", folder, path).replace(/\/$/, "");
  if (joined === ".." || joined.startsWith("../")) return undefined;
  return joined === "." ? "" : joined;
}

export function folderOf(path: string): string {
  return path.slice(0, Math.max(path.lastIndexOf("/"), 0));
}

export function isInside(path: string, folder: string): boolean {
  return folder === "" || path === folder || path.startsWith(`${folder}/`);
}

/** Returns true if the text has a variable, a template expression or a marker such as `__CLUSTER__`. */
export function hasPlaceholder(text: string): boolean {
  return /\$[{(]|\{\{|__[A-Z][A-Z_]*__/.test(text);
}

/** Returns the folder of the environment that a path seems to be in, such as `apps/overlays/staging`, or "". */
export function environmentOf(path: string): string {
  const parts = path.split("/");
  const last = parts.findLastIndex(
    (part, index) =>
      ENVIRONMENT.test(part) || (GROUP_OF_ENVIRONMENTS.test(parts[index - 1] ?? "") && !BASE.test(part)),
  );
  return parts.slice(0, last + 1).join("/");
}

/** Returns true if the paths are in two environments beside each other. */
export function areSiblingEnvironments(one: string, other: string): boolean {
  const [first, second] = [environmentOf(one), environmentOf(other)];
  return first !== "" && second !== "" && first !== second && folderOf(first) === folderOf(second);
}

/**
 * Returns true if the path is in a folder such as `base`, and not in an environment. A folder that also has
 * `file` only counts if it is that file's base, because `components/openbao` may have the overlays too.
 */
export function isInBase(path: string, file = "", names = BASE): boolean {
  const fileBase = /^(.*\/)?bases?(?=\/)/.exec(file)?.[0];
  const isBase = (part: string, index: number, parts: string[]): boolean => {
    const folder = parts.slice(0, index + 1).join("/");
    return names.test(part) && (folder === fileBase || !isInside(file, folder));
  };
  return environmentOf(path) === "" && path.split("/").some(isBase);
}

/** Like `isInBase`, but true only if the folder's name shows that no cluster applies it by itself. */
export function isOnlyBase(path: string, file: string): boolean {
  return isInBase(path, file, ONLY_BASE);
}

/** Returns true if the path is the folder `bootstrap`, or in a folder such as `examples` that does not have `file`. */
export function isAside(path: string, file: string): boolean {
  const parts = path.split("/");
  const folder = parts.slice(0, parts.findIndex((part) => UNUSED.test(part)) + 1).join("/");
  return BOOTSTRAP.test(path) || (!isInside(file, folder) && environmentOf(folder) === "");
}

/**
 * Compiles a pattern with `*`, `**`, `?`, `[a-z]` and `{a,b}`. A malformed pattern matches nothing.
 * @param crossesFolders whether `*` also matches a slash
 */
export function globMatcher(pattern: string, crossesFolders = false): (path: string) => boolean {
  if ((pattern.match(/\*+/g) ?? []).length > MAX_WILDCARDS) return () => false;
  const hasChoice = pattern.includes("{");
  const source = pattern.replace(/\*\*\/|\*+|\[[\w!^-]+\]|[^\w/]/g, (token) => {
    if (token === "**/") return "(?:.*/)?";
    if (token.startsWith("*")) return token === "*" && !crossesFolders ? "[^/]*" : ".*";
    if (token.length > 1) return token.replace("[!", "[^");
    return { "?": "[^/]", "{": "(?:", "}": ")", ",": hasChoice ? "|" : "," }[token] ?? `\\${token}`;
  });
  try {
    const expression = new RegExp(`^${source}$`);
    return (path) => expression.test(path);
  } catch {
    return () => false;
  }
}

/** Adds a value to the list of a key. */
export function addTo<K, V>(lists: Map<K, V[]>, key: K, value: V): void {
  lists.getOrInsert(key, []).push(value);
}

/** Returns `starts` and everything that `next` leads to, nearest first. Cycles do no harm. */
export function reachable<T>(starts: Iterable<T>, next: (one: T) => Iterable<T>): Set<T> {
  const found = new Set(starts);
  for (const one of found) for (const other of next(one)) found.add(other);
  return found;
}
