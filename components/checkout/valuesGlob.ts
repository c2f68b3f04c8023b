// Since Argo CD 3.4, an entry of `helm.valueFiles` may be a glob. Helm gets the matching files one after the other, so
// their order decides which value wins.
import { posix } from "node:path";
import { CommitTree } from "./readers/commitTree.ts";
import { globMatcher } from "./readers/paths.ts";

/** Braces alone do not make a glob for Argo CD. */
export function isValuesGlob(path: string): boolean {
  return /[*?[]/.test(path);
}

/**
 * Returns the files of the checkout's current commit that an entry of `helm.valueFiles` matches, in Argo CD's order.
 * An entry that is no glob is returned as it is, whether or not the file exists.
 * @param entry a path from the top of the repository
 * @throws LandRefusal if the commit cannot be read
 */
export async function matchingValuesFiles(checkout: string, entry: string): Promise<string[]> {
  if (!isValuesGlob(entry)) return [entry];
  const tree = await CommitTree.open(checkout, "HEAD");
  return [...new Set(walk(tree, "", entry.split("/")))];
}

/** Each folder is read in the order of its names, and `**` takes a folder's own files before those of its subfolders. */
function walk(tree: CommitTree, start: string, [part, ...rest]: readonly string[]): string[] {
  const path = tree.resolve("", start);
  if (path === undefined) return [];
  if (part === undefined) return tree.isFile(path) ? [path] : [];
  const entries = tree.entriesOf(path).toSorted();
  if (part === "**") {
    const own = walk(tree, path, rest.length > 0 ? rest : ["*"]);
    const subfolders = entries.filter((entry) => tree.isFolder(entry));
    return [...own, ...subfolders.flatMap((folder) => walk(tree, folder, [part, ...rest]))];
  }
  const matches = globMatcher(part);
  return entries
    .filter((entry) => matches(posix.basename(entry)))
    .flatMap((entry) => walk(tree, entry, rest));
}
