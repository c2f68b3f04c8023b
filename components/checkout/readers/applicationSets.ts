// Generates the Applications of an ApplicationSet, as far as the repository shows them.
import { posix } from "node:path";
import { at, isMap, labelsAt, nameOf, textAt } from "../../cluster/fields.ts";
import { applicationOf, type Applier, type Context } from "./appliers.ts";
import { itemsAt } from "./kustomizations.ts";
import { addTo, folderOf, globMatcher, hasPlaceholder, joinPath } from "./paths.ts";

const MAX_APPLICATIONS = 20_000;
/** Argo CD allows a matrix within a matrix, and nothing deeper. */
const MAX_DEPTH = 2;

/** The parameters of one Application. */
interface Parameters {
  /** Maps with the values, of which the first that has a name wins. */
  readonly maps: readonly unknown[];
  /** True if it stands for any number of Applications, because their list is not in the repository. */
  readonly isOpen: boolean;
}

export async function applicationsOf(context: Context, set: unknown, file: string): Promise<Applier[]> {
  const byTargets = new Map<string, Applier[]>();
  for (const generator of itemsAt(set, "spec", "generators")) {
    for (const parameters of await generate(context, generator, { maps: [], isOpen: false }, 0)) {
      const one = applicationOf(context, at(set, "spec", "template"), file, (text) =>
        render(text, parameters),
      );
      addTo(byTargets, JSON.stringify(one.targets), { ...one, set: nameOf(set), isMany: parameters.isOpen });
    }
  }
  // Applications cannot be told apart if their names or clusters could not be rendered.
  const isVague = ({ name, destination }: Applier): boolean => hasPlaceholder(name + destination);
  return [...byTargets.values()].flatMap((alike) =>
    alike.map((one) => (alike.length > 1 && isVague(one) ? { ...one, isMany: true } : one)),
  );
}

async function generate(
  context: Context,
  generator: unknown,
  outer: Parameters,
  depth: number,
): Promise<Parameters[]> {
  if (depth > MAX_DEPTH) return [];
  const extend = (...maps: unknown[]): Parameters => ({ ...outer, maps: [...outer.maps, ...maps] });
  if (at(generator, "matrix")) {
    const [first, second] = itemsAt(generator, "matrix", "generators");
    const all: Parameters[] = [];
    for (const one of await generate(context, first, outer, depth + 1))
      if (all.length < MAX_APPLICATIONS) all.push(...(await generate(context, second, one, depth + 1)));
    return all;
  }
  if (at(generator, "merge"))
    return generate(context, itemsAt(generator, "merge", "generators")[0], outer, depth + 1);
  const elements = itemsAt(generator, "list", "elements").slice(0, MAX_APPLICATIONS);
  if (at(generator, "list") && !at(generator, "list", "elementsYaml"))
    return elements.map((one) => extend(one));
  const git = at(generator, "git");
  if (git && context.repositories.isOwn(textAt(git, "repoURL") ?? "") !== false)
    return (await fromGit(context, git, outer)).slice(0, MAX_APPLICATIONS).map((maps) => extend(...maps));
  return [{ ...extend({ values: labelsAt(generator, "clusters", "values") }), isOpen: true }];
}

async function fromGit({ tree }: Context, git: unknown, outer: Parameters): Promise<unknown[][]> {
  const select = (key: "directories" | "files"): string[] => {
    const patterns = (isExcluded: boolean): string[] =>
      itemsAt(git, key)
        .filter((item) => (at(item, "exclude") === true) === isExcluded)
        .map((item) => render(textAt(item, "path") ?? "", outer).replace(/\{\{.*?\}\}/g, "*"))
        .flatMap((pattern) => joinPath("", pattern) ?? []);
    const excluded = patterns(true).map((pattern) => globMatcher(pattern));
    // By default, the "*" of a file generator also matches a slash.
    const found = patterns(false).flatMap((pattern) => tree.glob(pattern, key === "files"));
    return [...new Set(found)].filter((path) => !excluded.some((matches) => matches(path)));
  };
  const prefix = textAt(git, "pathParamPrefix");
  const mapsOf = (folder: string, filename = ""): unknown[] => {
    const basename = posix.basename(folder);
    const basenameNormalized = basename.toLowerCase().replace(/[^a-z0-9.-]/g, "-");
    const path = { path: folder, basename, basenameNormalized, filename, segments: folder.split("/") };
    return [prefix === undefined ? { path } : { [prefix]: { path } }, { values: at(git, "values") }];
  };
  const folders = select("directories").filter((path) => tree.isFolder(path));
  const files = select("files").filter((path) => tree.isFile(path));
  await tree.load(files);
  return [
    ...folders.map((folder) => mapsOf(folder)),
    ...files.flatMap((file) =>
      [tree.documents(file)[0] ?? {}]
        .flat()
        .map((content) => [content, ...mapsOf(folderOf(file), posix.basename(file))]),
    ),
  ];
}

/** Fills in plain parameters of both template syntaxes. Any other expression stays as it is. */
function render(text: string, { maps }: Parameters): string {
  const fill = (whole: string, expression: string): string => {
    const name = expression
      .trim()
      .replace(/^index (\S+) "?([\w-]+)"?$/, "$1.$2")
      .replace(/\[(\d+)\]$/, ".segments.$1")
      .replace(/^\./, "");
    for (const map of maps) {
      const found = at(map, name) ?? at(map, ...name.split("."));
      const value = isMap(found) ? found["path"] : found;
      if (["string", "number", "boolean"].includes(typeof value)) return String(value).slice(0, 1000);
    }
    return whole;
  };
  // The `values` of a generator can contain parameters themselves.
  const expressions = /\{\{-?([^{}]*?)-?\}\}/g;
  return text.replace(expressions, fill).slice(0, 1000).replace(expressions, fill);
}
