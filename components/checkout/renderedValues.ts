import { parse } from "yaml";
import { GO_YAML } from "../release/values/goYaml.ts";
import { isSubstituted, readReleaseDocument, substituted, type DescribedRelease } from "./releaseDocument.ts";
import { readPatch } from "./patchEdit.ts";
import { kustomizationsAbove, patchListing } from "./patchListing.ts";
import { requireText, type Texts } from "./texts.ts";
import { merged } from "../release/values/mergeValues.ts";
import { plain, valueAt, yamlFile } from "./yamlFile.ts";
import type { ClusterVariables } from "../release/landing.ts";
import { toYaml } from "../text/toYaml.ts";

/** The files in the checkout that determine the release's Helm values. */
export interface ReleaseFiles extends DescribedRelease, ClusterVariables {
  /** The file with the Helm values, inside the checkout: a HelmRelease, an Argo CD Application or a values file. */
  readonly helmRelease: string;
  /**
   * The file with the ConfigMap of Flux variables, inside the checkout. @default none: the replica count is
   * written as a number
   */
  readonly variables?: string;
  /** The variable that contains the replica count. It is assumed never to come from a Secret. */
  readonly replicasVariable?: string;
}

/** Returns the paths of all files that can affect the release's Helm values. Not all of them exist. */
export function releaseFilePaths({ helmRelease, variables, patch, plainValues }: ReleaseFiles): string[] {
  const kustomizations = patch === undefined || plainValues === true ? [] : kustomizationsAbove(patch);
  return [helmRelease, variables, patch, ...kustomizations].filter((path) => path !== undefined);
}

/**
 * Returns the Helm values as Flux would apply them: `git.patch` is merged into the HelmRelease, the result is
 * serialised, its variables are substituted, and it is parsed again. An overlay's other patches are not applied.
 * @param read returns the content of a file, from the working tree or from a commit, or undefined if it is missing
 */
export async function renderedValues(
  files: ReleaseFiles,
  read: (file: string) => Promise<string | undefined>,
): Promise<Record<string, unknown>> {
  const texts = new Map<string, string>();
  for (const file of releaseFilePaths(files)) {
    const text = await read(file);
    if (text !== undefined) texts.set(file, text);
  }
  const source = requireText(texts, files.helmRelease);
  const variables = variablesIn(texts, files);
  return renderValues(source, files, variables, patchValues(texts, files, variables));
}

/** Returns the values of the patch. There are none before it is merged, or if no kustomization lists it. */
function patchValues(
  texts: Texts,
  files: ReleaseFiles,
  variables: Record<string, string>,
): Record<string, unknown> {
  const { patch: file, plainValues } = files;
  const text = file === undefined ? undefined : texts.get(file);
  if (file === undefined || text === undefined) return {};
  if (plainValues !== true && patchListing(file, texts)?.isListed !== true) return {};
  const release = { ...files, variables };
  const below = readReleaseDocument(requireText(texts, files.helmRelease), files.helmRelease, release);
  return readPatch({ file, text }, below, release).values;
}

/** Returns the variables of the cluster and of the file `git.variables`, merged with the same precedence as in Flux. */
export function variablesIn(texts: Texts, files: ReleaseFiles): Record<string, string> {
  const { variables: file, moreVariables, ownVariables } = files;
  const fromFile = file === undefined ? {} : variablesOf(requireText(texts, file), file);
  return { ...moreVariables, ...fromFile, ...ownVariables };
}

/**
 * Renders the Helm values from a file's content, as `renderedValues` does, but without reading any file. A
 * variable that may come from a Secret becomes the placeholder UNKNOWN.
 */
export function renderValues(
  source: string,
  files: Omit<ReleaseFiles, "variables" | "moreVariables" | "ownVariables">,
  variables: Readonly<Record<string, string>>,
  patch: Record<string, unknown> = {},
): Record<string, unknown> {
  const known = { ...files, variables };
  const { object, values: own } = readReleaseDocument(source, files.helmRelease, known);
  const values = merged(own, patch);
  if (files.plainValues === true || !isSubstituted(object)) return values;
  const written = toYaml(values);
  return parse(substituted(written, known), GO_YAML) as Record<string, unknown>;
}

/** Returns the combined `data` of all ConfigMaps in a file. */
export function variablesOf(source: string, name: string): Record<string, string> {
  const maps = yamlFile(source, name)
    .documents.map(plain)
    .filter((object) => valueAt(object, ["kind"]) === "ConfigMap");
  const entries = maps.flatMap((object) => Object.entries(valueAt(object, ["data"]) ?? {}));
  return Object.fromEntries(
    // Skip values that SOPS has encrypted, because their plaintext is not known here.
    entries.filter(
      (entry): entry is [string, string] => typeof entry[1] === "string" && !entry[1].startsWith("ENC["),
    ),
  );
}
