// Reads the kustomization files of a commit.
import { at, isMap, textAt } from "../../cluster/fields";
import { hasWideTarget } from "../patchListing";
import type { CommitTree } from "./commitTree";

const FILE_NAMES = ["kustomization.yaml", "kustomization.yml", "Kustomization"];
const LISTS_OF_PATHS = ["resources", "bases", "transformers", "generators", "configurations"];
const PATCH_KEYS = ["patches", "patchesStrategicMerge", "patchesJson6902", "replacements"];
const NEUTRAL_KEYS = ["apiVersion", "kind", "metadata", "resources", "bases"];

/** All paths are resolved from the top of the repository. */
export interface Kustomization {
  readonly file: string;
  readonly isComponent: boolean;
  /** True if it lists resources and changes nothing in them. */
  readonly isPlainList: boolean;
  readonly hasPatches: boolean;
  readonly namespace: string;
  /** The prefix and suffix that it gives to names, or "". */
  readonly affixes: string;
  /** Every file and folder that it reads. */
  readonly paths: readonly string[];
  readonly components: readonly string[];
  /** The files that may be strategic-merge patches of one object, in the order of application. */
  readonly patches: readonly string[];
}

/** Returns the kustomization of each folder that has one. */
export async function readKustomizations(tree: CommitTree): Promise<Map<string, Kustomization>> {
  const files = new Map<string, string>();
  for (const folder of tree.folders()) {
    const name = FILE_NAMES.find((one) => tree.isFile(folder === "" ? one : `${folder}/${one}`));
    const file = name && tree.resolve(folder, name);
    if (file !== undefined) files.set(folder, file);
  }
  await tree.load(files.values());
  return new Map([...files].map(([folder, file]) => [folder, kustomizationOf(tree, folder, file)]));
}

function kustomizationOf(tree: CommitTree, folder: string, file: string): Kustomization {
  const [document] = tree.documents(file);
  const list = (key: string): unknown[] => itemsAt(document, key);
  const pathsIn = (key: string): unknown[] => list(key).map((item) => at(item, "path"));
  // A value with a line break is an inline patch or transformer.
  const resolve = (values: unknown[]): string[] =>
    values.flatMap((value) =>
      typeof value === "string" && /^[^/\n][^\n]*$/.test(value) ? (tree.resolve(folder, value) ?? []) : [],
    );
  const generated = [...list("configMapGenerator"), ...list("secretGenerator")].flatMap((generator) => [
    ...itemsAt(generator, "files").map((item) => textAt(item)?.replace(/^[^=]*=/, "")),
    ...itemsAt(generator, "envs"),
    at(generator, "env"),
  ]);
  const values = list("helmCharts").flatMap((chart) => [
    at(chart, "valuesFile"),
    ...itemsAt(chart, "additionalValuesFiles"),
  ]);
  const components = resolve(list("components"));
  const narrow = list("patches").flatMap((entry) => (hasWideTarget(entry) ? [] : [at(entry, "path")]));
  const patches = resolve([...list("patchesStrategicMerge"), ...narrow]);
  const others = [
    ...LISTS_OF_PATHS.flatMap(list),
    ...["patches", "patchesJson6902", "replacements"].flatMap(pathsIn),
  ];
  return {
    file,
    isComponent: at(document, "kind") === "Component",
    isPlainList: isMap(document) && Object.keys(document).every((key) => NEUTRAL_KEYS.includes(key)),
    hasPatches: PATCH_KEYS.some((key) => list(key).length > 0),
    namespace: textAt(document, "namespace") ?? "",
    affixes: affixesOf(document),
    paths: [...components, ...patches, ...resolve([...others, ...generated, ...values])],
    components,
    patches,
  };
}

export function affixesOf(options: unknown): string {
  return (textAt(options, "namePrefix") ?? "") + (textAt(options, "nameSuffix") ?? "");
}

/** Returns a whole list, whereas `listAt` cuts off a long one. */
export function itemsAt(value: unknown, ...path: string[]): unknown[] {
  const found = at(value, ...path);
  return Array.isArray(found) ? found : [];
}
