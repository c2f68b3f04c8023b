// Finds the manifests that may lead to a file, but that the search could not follow: they are not YAML, or a Helm chart
// fills in their paths. No template is evaluated. Each expression stands for any text.
import { posix } from "node:path";
import { parseDocument, splitDocuments } from "./commitTree.ts";
import type { Graph, Node } from "./graph.ts";
import { folderOf, globMatcher, isAside, joinPath, reachable } from "./paths.ts";

const APPLIER = /^[ -]*["']?kind["']?: *["']?(?:Kustomization|Application|ApplicationSet|HelmRelease)\b/m;
const PATH = /\bpath["']?: *([^\n,#}]*)/g;
/** Matches the rest of the key's line, and the lines below it that have a list item or an expression. */
const VALUES_FILES = /\bvalues?Files["']?:(.*(?:\n\s*(?:- (?![\w.]+: )|[*#]).*)*)/g;
const EXPRESSION = /\{\{[^]*?\}\}|\{%[^]*?%\}|\$\{[^}]*\}/g;
/** These expressions write no text. */
const STATEMENT = /\{\{-?\s*(?:if|else|end|range|with|\/\*|\$\w+ *:?=)[^]*?\}\}/g;

/** Returns the files, from the top of the repository. */
export function unreadManifests(graph: Graph, file: string): string[] {
  const { tree, kustomizations } = graph;
  const above = (node: Node): Node[] => [
    ...node.readers,
    ...(node.applier?.file === undefined ? [] : [graph.file(node.applier.file)]),
  ];
  const paths = [...reachable([graph.file(file)], above)].flatMap(({ path, applier }) =>
    applier ? [] : [path],
  );
  const withFolders = [...reachable(paths, (path) => [folderOf(path)])];
  const leadsTo = (some: string[]) => (pattern: string) => some.some(globMatcher(pattern, true));

  const appliers = graph.manifestFiles.filter((one) => {
    // A file that is too large has no text.
    if (tree.text(one) === "") return true;
    const isTemplate = one.split("/").slice(0, -1).includes("templates");
    return splitDocuments(tree.text(one)).some((text) => {
      if (!APPLIER.test(text) || /^kind: *CustomResourceDefinition/m.test(text)) return false;
      const patterns = patternsIn(text).filter(leadsTo(withFolders));
      const isFilledIn =
        isTemplate && text.includes("{{") && patterns.some((pattern) => pattern.includes("*"));
      return isFilledIn || (patterns.length > 0 && parseDocument(text) === undefined);
    });
  });
  const overlays = [...kustomizations].flatMap(([folder, { file: one, isRead }]) => {
    if (isRead) return [];
    const words = wordsOf(withWildcards(tree.text(one))).filter((word) => word !== "*");
    return words.flatMap((word) => joinPath(folder, word) ?? []).some(leadsTo(paths)) ? [one] : [];
  });
  return [...new Set([...appliers, ...overlays])].filter((one) => !isAside(one, file));
}

/** Returns the paths that a manifest may read, as patterns from the top of the repository. */
function patternsIn(manifest: string): string[] {
  const text = withWildcards(manifest);
  const folders = [...text.matchAll(PATH)]
    .flatMap(([, value = ""]) => wordsOf(value).slice(0, 1))
    .filter((path) => !path.startsWith("/"));
  const isRelease = /^kind: *["']?HelmRelease/m.test(text);
  const values = [...text.matchAll(VALUES_FILES)]
    .flatMap(([, list = ""]) => wordsOf(list))
    .flatMap((path) => {
      const fromTop = /^(?:\$[\w*-]+)?\/(.*)/.exec(path)?.[1];
      if (fromTop !== undefined || isRelease || folders.length === 0) return [fromTop ?? path];
      return folders.map((folder) => posix.join(folder, path));
    });
  const hasSource = folders.length > 0 || isRelease || /\bchart["']?:/.test(text);
  return [...(hasSource ? [] : ["*"]), ...folders, ...values].flatMap((path) => joinPath("", path) ?? []);
}

function withWildcards(text: string): string {
  return text.replace(STATEMENT, "").replace(EXPRESSION, "*");
}

function wordsOf(text: string): string[] {
  return (text.replace(/(?:^|\s)#.*/g, "").match(/[^\s,[\]"']+/g) ?? []).filter((word) => word !== "-");
}
