// Lists the Helm values that Kustomize patches set after the file to which this program commits. Such a patch would
// undo the commit. Only the paths of the values are read, and no patch is applied.
import { at, isMap, nameOf, textAt } from "../cluster/fields.ts";
import type { LiveInstallation } from "../release/liveInstallation.ts";
import { helmReleaseOf } from "../release/release.ts";
import type { PatchListing } from "./patchListing.ts";
import { parseDocuments } from "./readers/commitTree.ts";
import type { AppliedPatch, PatchLevel } from "./readers/findReaders.ts";
import { itemsAt } from "./readers/kustomizations.ts";
import { valuesPath } from "./releaseDocument.ts";

export interface LaterPatch {
  /** The patch's file, or a phrase such as "a patch in apps/kustomization.yaml". */
  readonly name: string;
  /** The paths of the Helm values that it sets or removes. */
  readonly paths: readonly (readonly string[])[];
}

/**
 * @param levels the kustomizations through which this cluster reads the HelmRelease, the innermost first
 * @param own the file `git.patch` and its kustomization. Without it, every patch comes later.
 */
export function laterPatches(
  levels: readonly PatchLevel[],
  own: (PatchListing & { readonly file: string }) | undefined,
  here: LiveInstallation,
): LaterPatch[] {
  const all = levels.flatMap(({ patches }) => patches);
  // A new entry is added at the end of the list `patches`.
  const isNewPlace = ({ kustomization }: PatchLevel): boolean => kustomization === own?.kustomization;
  const level = levels.findIndex(isNewPlace);
  const last = own?.isListed
    ? all.findLast(({ file }) => file === own.file)
    : levels
        .slice(0, level + 1)
        .flatMap((one) => one.patches.filter(({ isLast }) => !isLast || !isNewPlace(one)))
        .at(-1);
  // If this cluster does not read the patch at all, the order means nothing.
  if (own !== undefined && (own.isListed ? last === undefined : level < 0)) return [];
  const ofOwner = itemsAt(here.owner, "spec", "patches").map((entry) => ({
    name: `spec.patches of Kustomization ${nameOf(here.owner)}`,
    target: at(entry, "target"),
    text: textOf(at(entry, "patch")),
  }));
  return [...all.slice(last === undefined ? 0 : all.indexOf(last) + 1), ...ofOwner]
    .map((patch) => ({ name: patch.name, paths: valuesSetBy(patch, here) }))
    .filter(({ paths }) => paths.length > 0);
}

/** Returns true if one of two values contains the other. */
export function overlap(one: readonly (string | number)[], other: readonly (string | number)[]): boolean {
  return one.slice(0, other.length).every((key, depth) => key === other[depth]);
}

function textOf(value: unknown): string {
  return typeof value === "string" ? value : "";
}

function valuesSetBy(
  { text, target }: Pick<AppliedPatch, "text" | "target">,
  here: LiveInstallation,
): string[][] {
  const prefix = valuesPath(here);
  const { name } = helmReleaseOf({ ...here, helmRelease: here.ref });
  return parseDocuments(text)
    .filter((document) => selects(target ?? { kind: at(document, "kind"), name: nameOf(document) }, name))
    .flatMap((document) => (Array.isArray(document) ? pathsOfOperations(document) : leavesOf(document, [])))
    .filter((path) => path.length > 1 && overlap(path, prefix))
    .map((path) => path.slice(prefix.length));
}

/** An overlay may have added a prefix or suffix to the name. A selector of labels is taken to match. */
function selects(target: unknown, release: string): boolean {
  const matches = (key: string, text: string): boolean => {
    const pattern = textAt(target, key) ?? "";
    if (/^[\w-]+$/.test(pattern)) return `-${text}-`.includes(`-${pattern}-`);
    // Of a regular expression, only the words are compared.
    return pattern.match(/[\w-]+/g)?.some((word) => text.includes(word)) ?? true;
  };
  return matches("kind", "HelmRelease") && matches("name", release);
}

function pathsOfOperations(operations: readonly unknown[]): string[][] {
  return operations
    .filter((one) => at(one, "op") !== "test")
    .map((one) => (textAt(one, "path") ?? "").split("/").slice(1));
}

/** Aliases can make a short patch endless, and no value that this program writes lies deeper. */
const MAX_DEPTH = 8;

function leavesOf(value: unknown, path: string[]): string[][] {
  if (!isMap(value) || "$patch" in value || path.length === MAX_DEPTH) return [path];
  return Object.entries(value).flatMap(([key, child]) => leavesOf(child, [...path, key]));
}
