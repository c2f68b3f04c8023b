import { fluxSubstitute } from "./fluxSubstitute.ts";
import { helmReleaseOf, type ReleaseName } from "../release/release.ts";
import { UNKNOWN, valueDifferences } from "../release/values/valueDifferences.ts";
import { refusal } from "../run/landRefusal.ts";
import { lineOf } from "./yamlEdit.ts";
import { documentIndex, plain, start, valueAt, yamlFile, type YamlFile } from "./yamlFile.ts";
import type { ClusterVariables } from "../release/landing.ts";

/** What this program knows about the variables that Flux substitutes into the file. */
export interface KnownVariables extends Pick<ClusterVariables, "secretVariables" | "substitutes"> {
  /** @default none */
  readonly variables?: Readonly<Record<string, string>>;
  /** The variable that contains the replica count. It is assumed never to come from a Secret. */
  readonly replicasVariable?: string;
}

/** Identifies the release that a file describes. */
export interface DescribedRelease {
  readonly release: string;
  readonly namespace: string;
  /**
   * Identifies the HelmRelease if its name or namespace differs from `release` and `namespace`. @default they
   * are the same
   */
  readonly ref?: ReleaseName["helmRelease"];
  /** True if the file is a plain Helm values file and not a HelmRelease manifest. @default false */
  readonly plainValues?: boolean;
  /** The file `git.patch`, whose values override those of the release's file. @default none */
  readonly patch?: string;
}

/** The YAML document that describes the release. */
export interface ReleaseDocument {
  /** The document's index in its file. */
  readonly index: number;
  /** The document as plain data. */
  readonly object: unknown;
  /** OpenBao's Helm values in the document. */
  readonly values: Record<string, unknown>;
  /** The document's `file:line`, for messages. */
  readonly location: string;
}

/**
 * Finds the release's document in a file, and reads its values.
 * @throws LandRefusal if the file has no such document, or if its structure is not supported
 */
export function readReleaseDocument(
  source: string,
  name: string,
  release: DescribedRelease & KnownVariables,
): ReleaseDocument {
  const file = yamlFile(source, name);
  const index = releaseIndex(file, release, release);
  const document = file.documents[index];
  const object = document && plain(document);
  const location = file.at(start(document?.contents));
  return { index, object, values: valuesOf(file, index, object, release), location };
}

/**
 * Returns the index of the YAML document that describes the release.
 * @throws LandRefusal if there is no such document, or more than one
 */
function releaseIndex(file: YamlFile, wanted: DescribedRelease, known: KnownVariables): number {
  if (wanted.plainValues === true) return onlyDocument(file);
  const { name, namespace } = helmReleaseOf({ ...wanted, helmRelease: wanted.ref });
  const metadata = (object: unknown, key: string): string | undefined => {
    const text = valueAt(object, ["metadata", key]);
    if (typeof text !== "string") return undefined;
    return isSubstituted(object) ? substituted(text, known) : text;
  };
  const isHelmRelease = (object: unknown): boolean =>
    valueAt(object, ["kind"]) === "HelmRelease" &&
    String(valueAt(object, ["apiVersion"])).startsWith("helm.toolkit.fluxcd.io/") &&
    metadata(object, "name") !== undefined;
  const isExact = (object: unknown): boolean =>
    isHelmRelease(object) &&
    valueDifferences(metadata(object, "name"), name).length === 0 &&
    valueDifferences(metadata(object, "namespace") ?? namespace, namespace).length === 0;
  // An overlay can move the HelmRelease to another namespace, and give its name a prefix or a suffix.
  const isRenamed = (object: unknown): boolean =>
    isHelmRelease(object) && name.includes(metadata(object, "name")!);
  const mayBeRenamed = wanted.patch !== undefined && !file.documents.map(plain).some(isExact);
  const what = `HelmRelease ${name} for namespace ${namespace}`;
  return documentIndex(file, what, mayBeRenamed ? isRenamed : isExact);
}

/** Returns 0, and refuses a values file with several YAML documents, because Helm reads only the first. */
export function onlyDocument(file: YamlFile): number {
  const more = file.documents[1];
  if (more === undefined) return 0;
  throw refusal(
    file.at(more.range[0]),
    "a second YAML document begins here, and Helm reads only the first one of a values file",
    'Remove it, or name the right file in "openbao-migration:git.values"',
  );
}

/** Returns false if a label or annotation on the object disables Flux's variable substitution. */
export function isSubstituted(object: unknown): boolean {
  return ["labels", "annotations"].every(
    (kind) => valueAt(object, ["metadata", kind, "kustomize.toolkit.fluxcd.io/substitute"]) !== "disabled",
  );
}

/**
 * Substitutes the Flux variables in the text. A variable whose value this program cannot know is replaced by
 * the placeholder UNKNOWN.
 */
export function substituted(
  text: string,
  { variables = {}, secretVariables, replicasVariable, substitutes }: KnownVariables,
): string {
  if (substitutes === false) return text;
  const { missing, defaulted } = fluxSubstitute(text, variables);
  const secret = secretVariables === true ? defaulted.filter((name) => name !== replicasVariable) : [];
  const unknown = Object.fromEntries([...missing, ...secret].map((name) => [name, UNKNOWN]));
  return fluxSubstitute(text, { ...variables, ...unknown }).text;
}

/**
 * Returns the Helm values in the release's document, or an empty map if it has none.
 * @param object the document as plain data
 * @throws LandRefusal if the values are not a map
 */
export function valuesOf(
  file: YamlFile,
  index: number,
  object: unknown,
  described: Pick<DescribedRelease, "plainValues" | "ref">,
): Record<string, unknown> {
  const path = valuesPath(described);
  const values = path.length === 0 ? object : valueAt(object, path);
  if (values === undefined || values === null) return {};
  if (typeof values === "object" && !Array.isArray(values)) return values as Record<string, unknown>;
  const fix =
    "Name the file that has the values, or write them as a map with one key per line, and commit it";
  throw refusal(lineOf(file, index, path), "Helm values are expected here, but this is not a YAML map", fix);
}

/** Returns the path of OpenBao's Helm values within the release's YAML document. */
export function valuesPath({
  plainValues,
  ref,
}: Pick<DescribedRelease, "plainValues" | "ref">): readonly string[] {
  if (plainValues === true) return [];
  return ["spec", "values", ...(ref?.dependency === undefined ? [] : [ref.dependency])];
}
