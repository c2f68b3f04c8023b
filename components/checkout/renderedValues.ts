import { parse, stringify } from "yaml";
import { GO_YAML } from "../release/values/goYaml";
import { isSubstituted, releaseIndex, substituted, valuesOf, type DescribedRelease } from "./releaseDocument";
import { plain, valueAt, yamlFile } from "./yamlFile";
import type { ClusterVariables } from "../release/landing";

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

/**
 * Returns the Helm values as Flux would apply them: the HelmRelease is serialised, its variables are substituted,
 * and the result is parsed again. Patches from Kustomize overlays are not applied.
 * @param read returns the content of a file, from the working tree or from a commit
 */
export async function renderedValues(
  files: ReleaseFiles,
  read: (file: string) => Promise<string>,
): Promise<Record<string, unknown>> {
  const variables =
    files.variables === undefined ? {} : variablesOf(await read(files.variables), files.variables);
  return renderValues(await read(files.helmRelease), files, allVariables(files, variables));
}

/**
 * Merges the variables with the same precedence as Flux.
 * @param fromFile the variables from the file in the checkout
 */
export function allVariables(
  { moreVariables, ownVariables }: ClusterVariables,
  fromFile: Readonly<Record<string, string>>,
): Record<string, string> {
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
): Record<string, unknown> {
  const file = yamlFile(source, files.helmRelease);
  const known = { ...files, variables };
  const index = releaseIndex(file, files, known);
  const document = file.documents[index];
  const object = document && plain(document);
  if (files.plainValues === true || !isSubstituted(object)) return valuesOf(file, index, object, files);
  const written = stringify(object, { ...GO_YAML, lineWidth: 0, aliasDuplicateObjects: false });
  return valuesOf(file, index, parse(substituted(written, known), GO_YAML), files);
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
