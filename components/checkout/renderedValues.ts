import { readFile } from "node:fs/promises";
import path from "node:path";
import { parse, stringify } from "yaml";
import { GO_YAML } from "../release/values/goYaml";
import { isSubstituted, releaseIndex, substituted, valuesOf, type DescribedRelease } from "./releaseDocument";
import { plain, valueAt, yamlFile } from "./yamlFile";

/** What the cluster has of the variables that Flux puts into the file. */
export interface ClusterVariables {
  /** Variables of ConfigMaps in the cluster; those of the checkout's own file win. @default none */
  readonly moreVariables?: Readonly<Record<string, string>>;
  /** Written in the Kustomization itself: these win over all, as in Flux. @default none */
  readonly ownVariables?: Readonly<Record<string, string>>;
  /** True when a Secret may hold variables, too: a default then need not be what counts. @default false */
  readonly secretVariables?: boolean;
  /** False where Flux leaves `${...}` as it is, since the Kustomization has no variables. @default true */
  readonly substitutes?: boolean;
}

/** The files of the checkout that say what the release's values are. */
export interface ReleaseFiles extends DescribedRelease, ClusterVariables {
  /** File of the HelmRelease, inside the checkout. */
  readonly helmRelease: string;
  /** File of the variables ConfigMap, inside the checkout. */
  readonly variables?: string;
  /** Variable that holds the replica count; no Secret does. */
  readonly replicasVariable?: string;
}

/**
 * The HelmRelease's values as Flux would apply them from the working tree: the object written anew, its
 * variables substituted, and read again. Patches by overlays are not part of it.
 */
export async function renderedValues(
  checkout: string,
  files: ReleaseFiles,
): Promise<Record<string, unknown>> {
  const read = (file: string): Promise<string> => readFile(path.join(checkout, file), "utf8");
  const variables =
    files.variables === undefined ? {} : variablesOf(await read(files.variables), files.variables);
  return renderValues(await read(files.helmRelease), files, allVariables(files, variables));
}

/** As Flux puts them over each other. @param fromFile those of the checkout's own file */
export function allVariables(
  { moreVariables, ownVariables }: ClusterVariables,
  fromFile: Readonly<Record<string, string>>,
): Record<string, string> {
  return { ...moreVariables, ...fromFile, ...ownVariables };
}

/** The pure part of `renderedValues`. A variable that a Secret may hold is UNKNOWN. */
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

/** All `data` of the ConfigMaps in a file. */
export function variablesOf(source: string, name: string): Record<string, string> {
  const maps = yamlFile(source, name)
    .documents.map(plain)
    .filter((object) => valueAt(object, ["kind"]) === "ConfigMap");
  const entries = maps.flatMap((object) => Object.entries(valueAt(object, ["data"]) ?? {}));
  return Object.fromEntries(
    // What SOPS has encrypted is not known here.
    entries.filter(
      (entry): entry is [string, string] => typeof entry[1] === "string" && !entry[1].startsWith("ENC["),
    ),
  );
}
