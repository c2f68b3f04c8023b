// Finds out which other clusters or installations read the files that stage land commits to.
import { posix } from "node:path";
import { clean } from "../../text/text.ts";
import { Clusters } from "./clusters.ts";
import { CommitTree } from "./commitTree.ts";
import { Graph, type Node } from "./graph.ts";
import { installationsOf, type Installations, type Reading, type Search } from "./installations.ts";
import { reachable } from "./paths.ts";
import { nodesOf } from "./routes.ts";
import { hasWideTarget } from "../patchListing.ts";
import type { PatchEntry } from "./kustomizations.ts";
import { openLayout } from "./openLayout.ts";
import { unreadManifests } from "./unreadManifests.ts";

/** What this cluster's own objects show. */
export interface ThisCluster {
  readonly release: string;
  readonly namespace: string;
  /** This cluster's live Flux Kustomizations and Argo CD Applications, as far as they could be listed. */
  readonly objects: readonly unknown[];
  /** The one of them that applies this release, if known. */
  readonly owner?: unknown;
}

export interface AppliedPatch extends Pick<PatchEntry, "file" | "target" | "isLast"> {
  /** The patch's file, or a phrase for an inline patch. */
  readonly name: string;
  readonly text: string;
}

/** A kustomization, with its patches and those of its components in the order of application. */
export interface PatchLevel {
  readonly kustomization: string;
  readonly patches: readonly AppliedPatch[];
}

export interface FileReaders {
  readonly file: string;
  /**
   * The readers that belong to another cluster or installation, as sorted phrases for a message, such as
   * "the overlay apps/overlays/production". Empty if only this installation reads the file.
   */
  readonly others: readonly string[];
  /** True if several readers were found and nothing shows which is this cluster's. `others` then has all. */
  readonly isOwnUnknown: boolean;
  /** The kustomization files that lead to the file and that only this cluster reads, the innermost first. */
  readonly ownOverlays: readonly string[];
  /**
   * The strategic-merge patches of those overlays and of their components, in the order of
   * application. A patch that another reader of the file lists too is left out.
   */
  readonly ownPatches: readonly string[];
  /** The kustomizations through which this cluster reads the file, the innermost first. */
  readonly levels: readonly PatchLevel[];
  /** Clauses that say why there may be readers that the search could not see. */
  readonly doubts: readonly string[];
  /** Whether this cluster reads the file. Undefined if its entry point into the repository is unknown. */
  readonly isReadHere: boolean | undefined;
}

/**
 * Searches the commit `ref`. It does not look at the working tree, and fetches nothing.
 * @param files paths from `checkout`, which may be a subfolder of the repository. They do not have to exist.
 * @throws LandRefusal if the commit cannot be read, or has too many files.
 */
export async function findReaders(
  checkout: string,
  ref: string,
  files: readonly string[],
  here: ThisCluster,
): Promise<readonly FileReaders[]> {
  const tree = await CommitTree.open(checkout, ref);
  const paths = files.map((file) => tree.resolve(tree.prefix, file));
  const inRepository = paths.filter((path) => path !== undefined);
  for (const path of inRepository) tree.add(path);
  await tree.load(inRepository);
  const graph = await Graph.build(tree, here.objects, here.owner);
  const search: Search = {
    graph,
    clusters: new Clusters(graph),
    release: here.release,
    namespace: here.namespace,
    isListed: here.objects.length > 0,
  };
  const results: FileReaders[] = [];
  for (const [index, file] of files.entries()) {
    const path = paths[index];
    const found = path === undefined ? NO_READERS : installationsOf(search, path);
    const { isOwnUnknown, isReadHere } = found;
    results.push({
      file,
      others: phrasesOf(search, found),
      isOwnUnknown,
      isReadHere,
      ...(await ownPlaces(graph, found)),
      levels: await levelsOf(graph, found),
      doubts: path === undefined ? [] : doubtsAbout(search, path, found),
    });
  }
  return results;
}

const NO_READERS: Installations = { own: [], others: [], isOwnUnknown: false, isReadHere: undefined };

function fromCheckout({ prefix }: CommitTree, path: string): string {
  return posix.relative(`/${prefix}`, `/${path}`) || ".";
}

async function ownPlaces(
  { tree, kustomizations }: Graph,
  { own, others }: Installations,
): Promise<Pick<FileReaders, "ownOverlays" | "ownPatches">> {
  const [first] = own;
  if (first === undefined) return { ownOverlays: [], ownPatches: [] };
  // A top that also reads the file for this installation only counts with its other route.
  const ownTops = new Set(own.map(({ route }) => route.top));
  const routes = others.flat().map(({ route }) => route);
  const sharesTop = routes.some(({ top }) => ownTops.has(top));
  const shared = reachable(routes.flatMap(nodesOf), (node) => (sharesTop ? [] : node.reads));
  const overlays = nodesOf(first.route)
    .filter((node) => node.kustomization?.isComponent === false && !shared.has(node))
    .reverse();
  const patchesIn = (nodes: Node[], seen = new Set<string>()): Set<string> =>
    new Set(
      nodes
        .flatMap(({ kustomization, path }) => (kustomization ? patchesOf(kustomizations, path, seen) : []))
        .flatMap((entry) => (hasWideTarget(entry) ? [] : (entry.file ?? []))),
    );
  const sharedPatches = patchesIn([...shared]);
  const patches = [...patchesIn(overlays)].filter((patch) => !sharedPatches.has(patch));
  await tree.load(patches);
  return {
    ownOverlays: overlays.map(({ kustomization }) => fromCheckout(tree, kustomization!.file)),
    // A JSON patch is a list of operations.
    ownPatches: patches
      .filter((one) => !Array.isArray(tree.documents(one)[0]))
      .map((one) => fromCheckout(tree, one)),
  };
}

/** Kustomize applies the patches of a folder's components before the folder's own. */
function patchesOf(
  all: Graph["kustomizations"],
  folder: string,
  seen = new Set<string>(),
): (PatchEntry & { readonly listedIn: string })[] {
  const own = seen.has(folder) ? undefined : all.get(folder);
  if (own === undefined) return [];
  seen.add(folder);
  return [
    ...own.components
      .flatMap((one) => patchesOf(all, one, seen))
      .map((entry) => ({ ...entry, isLast: false })),
    ...own.patches.map((entry) => ({ ...entry, listedIn: own.file })),
  ];
}

async function levelsOf(
  { tree, kustomizations }: Graph,
  { own: [first] }: Installations,
): Promise<PatchLevel[]> {
  const levels = (first === undefined ? [] : nodesOf(first.route).reverse()).flatMap(
    ({ kustomization, path }) =>
      kustomization?.isComponent === false
        ? [{ ...kustomization, entries: patchesOf(kustomizations, path) }]
        : [],
  );
  await tree.load(levels.flatMap(({ entries }) => entries.flatMap(({ file }) => file ?? [])));
  return levels.map(({ file: kustomization, entries }) => ({
    kustomization: fromCheckout(tree, kustomization),
    patches: entries.map(({ file, inline, listedIn, target, isLast }) =>
      file === undefined
        ? { name: `a patch in ${fromCheckout(tree, listedIn)}`, text: inline, target, isLast }
        : {
            name: fromCheckout(tree, file),
            file: fromCheckout(tree, file),
            text: tree.text(file),
            target,
            isLast,
          },
    ),
  }));
}

function doubtsAbout(search: Search, file: string, { own }: Installations): string[] {
  const unread = unreadManifests(search.graph, file).map(
    (one) =>
      `${clean(fromCheckout(search.graph.tree, one))} may lead there, but is a template or cannot be parsed`,
  );
  return [...unread, ...openLayout(search, file, own)];
}

function phrasesOf({ graph, clusters }: Search, { own, others }: Installations): string[] {
  const shown = (path: string): string => clean(fromCheckout(graph.tree, path));
  const users = new Map<Node, number>();
  for (const readings of [own, ...others])
    for (const node of new Set(readings.flatMap(({ route }) => nodesOf(route))))
      users.set(node, (users.get(node) ?? 0) + 1);

  const nameOf = (node: Node): string => {
    const { applier, kind, path } = node;
    if (applier === undefined) return `the ${kind === "link" ? "link" : "overlay"} ${shown(path)}`;
    const live = graph.live.find((one) => one === node);
    const manifests = live === undefined ? [node] : clusters.manifestsOf(live);
    const where = manifests.length === 1 ? shown(manifests[0]!.path) : "in this cluster";
    if (applier.isMany)
      return `the other Applications of ApplicationSet ${clean(applier.set ?? "")} (${where})`;
    const isNamesake = manifests.length !== 1 && applier.name === graph.owner?.applier.name;
    const fullName = isNamesake ? `${applier.objectNamespace}/${applier.name}` : applier.name;
    const name = applier.name === "" ? `an unnamed ${applier.kind}` : `${applier.kind} ${clean(fullName)}`;
    return `${name} (${where})`;
  };
  const phraseOf = ({ route, cluster, namespace }: Reading): string => {
    const nodes = nodesOf(route);
    const exclusive = nodes.filter((node) => users.get(node) === 1);
    const overlay = exclusive.find(({ kustomization }) => kustomization?.isComponent === false);
    const applier = exclusive.find((node) => node.applier !== undefined);
    const isInSeveralClusters = clusters.of(route.top).length > 1 && cluster.root !== route.top;
    const through = isInSeveralClusters ? ` through ${nameOf(cluster.root)}` : "";
    if (applier !== undefined) return nameOf(applier) + (overlay ? ` with ${nameOf(overlay)}` : "") + through;
    if (overlay !== undefined || exclusive.includes(route.top)) return nameOf(overlay ?? route.top) + through;
    const top = route.top.kind === "file" ? nodes[1]! : route.top;
    return nameOf(top) + (through || ` for the namespace ${clean(namespace)}`);
  };
  return [...new Set(others.map(([reading]) => phraseOf(reading!)))].sort();
}
