// Kustomize applies a patch only if a kustomization lists it. This file finds that kustomization, and adds the entry.
import { posix } from "node:path";
import { at, listAt, textAt } from "../cluster/fields.ts";
import { refusal } from "../run/landRefusal.ts";
import type { Texts } from "./texts.ts";
import { yamlEdit } from "./yamlEdit.ts";
import { plain, yamlFile } from "./yamlFile.ts";

const KUSTOMIZATION_NAMES = ["kustomization.yaml", "kustomization.yml", "Kustomization"];

/** The kustomization that lists a patch, or that is going to. */
export interface PatchListing {
  readonly kustomization: string;
  readonly isListed: boolean;
}

/** Returns the paths that a kustomization in the patch's folder or above it can have, the nearest first. */
export function kustomizationsAbove(patch: string): string[] {
  const folders = posix.normalize(patch).split("/").slice(0, -1);
  return [...folders.keys(), folders.length]
    .reverse()
    .flatMap((depth) => KUSTOMIZATION_NAMES.map((name) => posix.join(...folders.slice(0, depth), name)));
}

/**
 * Returns the kustomization above the patch that lists it, or else the nearest one. Returns undefined if there is none.
 * @param texts the existing files among `kustomizationsAbove(patch)`
 */
export function patchListing(patch: string, texts: Texts): PatchListing | undefined {
  let nearest: string | undefined;
  for (const kustomization of kustomizationsAbove(patch)) {
    const content = contentOf(kustomization, texts);
    if (content === undefined) continue;
    const paths = [
      ...listAt(content, "patches").map((entry) => textAt(entry, "path")),
      ...listAt(content, "patchesStrategicMerge"),
    ];
    if (paths.some((path) => leadsTo(patch, kustomization, path))) return { kustomization, isListed: true };
    nearest ??= kustomization;
  }
  return nearest === undefined ? undefined : { kustomization: nearest, isListed: false };
}

/**
 * Returns the path and the content of the kustomization that lists the patch. A new entry comes last, so that the
 * patch overrides the others.
 * @throws LandRefusal if no kustomization is above the patch, or if its entry can select several objects
 */
export function listPatch(patch: string, texts: Texts): readonly [file: string, text: string] {
  const listing = patchListing(patch, texts);
  if (listing === undefined)
    throw refusal(
      patch,
      "there is no kustomization in this folder or above it, so Flux would not apply the patch",
      'Name a file in the folder of this cluster\'s overlay in "openbao-migration:git.patch"',
    );
  const { kustomization: file, isListed } = listing;
  const text = texts.get(file) ?? "";
  const isWide = (entry: unknown): boolean =>
    hasWideTarget(entry) && leadsTo(patch, file, textAt(entry, "path"));
  if (listAt(contentOf(file, texts), "patches").some(isWide))
    throw refusal(
      file,
      `the target of ${patch} does not name one object, so other HelmReleases could get OpenBao's values too`,
      'Add the HelmRelease\'s name to that target, or name a new file in "openbao-migration:git.patch"',
    );
  if (isListed) return [file, text];
  const path = ["patches", listAt(contentOf(file, texts), "patches").length];
  const value = { path: posix.relative(posix.dirname(file), posix.normalize(patch)) };
  return [file, yamlEdit(text, file, 0, [{ path, value }])];
}

/** Returns true for an entry of `patches` whose target has no name, or a pattern. Kustomize then ignores the patch's name. */
export function hasWideTarget(entry: unknown): boolean {
  return Boolean(at(entry, "target")) && !/^[\w.-]+$/.test(textAt(entry, "target", "name") ?? "");
}

function leadsTo(patch: string, kustomization: string, path: unknown): boolean {
  return (
    typeof path === "string" && posix.join(posix.dirname(kustomization), path) === posix.normalize(patch)
  );
}

/** Returns undefined if the file is missing, or if it contains one of Flux's Kustomization objects. */
function contentOf(file: string, texts: Texts): unknown {
  const text = texts.get(file);
  const document = text === undefined ? undefined : yamlFile(text, file).documents[0];
  const content = document && plain(document);
  return textAt(content, "apiVersion")?.includes("fluxcd.io") === true ? undefined : content;
}
