// Reads the kustomization files of a commit.
import { at, isMap, textAt } from "../../cluster/fields.ts";
import type { CommitTree } from "./commitTree.ts";

const FILE_NAMES = ["kustomization.yaml", "kustomization.yml", "Kustomization"];
const LISTS_OF_PATHS = ["resources", "bases", "transformers", "generators", "configurations"];
const PATCH_KEYS = ["patches", "patchesStrategicMerge", "patchesJson6902", "replacements"];
const NEUTRAL_KEYS = ["apiVersion", "kind", "metadata", "resources", "bases"];

export interface PatchEntry {
  /** Undefined if the patch is inline. */
  readonly file?: string;
  readonly inline: string;
  readonly target?: unknown;
  /** True for an entry of `patchesJson6902`, which Kustomize applies after all others. */
  readonly isLast: boolean;
}

/** All paths are resolved from the top of the repository. */
export interface Kustomization {
  readonly file: string;
  /** False if the file is not YAML. */
  readonly isRead: boolean;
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
  /** Its patches, in the order of application. */
  readonly patches: readonly PatchEntry[];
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
  const entriesIn = (key: string): PatchEntry[] =>
    list(key).map((entry) => {
      const [path, text] = isMap(entry) ? [entry["path"], entry["patch"]] : [entry, entry];
      const [patchFile] = resolve([path]);
      const inline = patchFile === undefined && typeof text === "string" ? text : "";
      return { file: patchFile, inline, target: at(entry, "target"), isLast: key === "patchesJson6902" };
    });
  const patches = ["patchesStrategicMerge", "patches", "patchesJson6902"].flatMap(entriesIn);
  const others = [...LISTS_OF_PATHS.flatMap(list), ...list("replacements").map((item) => at(item, "path"))];
  return {
    file,
    isRead: document !== undefined,
    isComponent: at(document, "kind") === "Component",
    isPlainList: isMap(document) && Object.keys(document).every((key) => NEUTRAL_KEYS.includes(key)),
    hasPatches: PATCH_KEYS.some((key) => list(key).length > 0),
    namespace: textAt(document, "namespace") ?? "",
    affixes: affixesOf(document),
    paths: [
      ...components,
      ...patches.flatMap((one) => one.file ?? []),
      ...resolve([...others, ...generated, ...values]),
    ],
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
