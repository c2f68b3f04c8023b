// Finds out which other clusters or installations read the files that stage land commits to.
import { posix } from "node:path";
import { clean } from "../../text/text";
import { Clusters } from "./clusters";
import { CommitTree } from "./commitTree";
import { Graph, type Node } from "./graph";
import { installationsOf, type Installations, type Reading, type Search } from "./installations";
import { reachable } from "./paths";
import { nodesOf } from "./routes";

/** What this cluster's own objects show. */
export interface ThisCluster {
  readonly release: string;
  readonly namespace: string;
  /** This cluster's live Flux Kustomizations and Argo CD Applications, as far as they could be listed. */
  readonly objects: readonly unknown[];
  /** The one of them that applies this release, if known. */
  readonly owner?: unknown;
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
  // Kustomize applies the patches of a folder's components before the folder's own.
  const patchesOf = (folder: string, seen: Set<string>): string[] => {
    const { components = [], patches = [] } = seen.has(folder) ? {} : (kustomizations.get(folder) ?? {});
    seen.add(folder);
    return [...components.flatMap((one) => patchesOf(one, seen)), ...patches];
  };
  const patchesIn = (nodes: Node[], seen = new Set<string>()): Set<string> =>
    new Set(nodes.flatMap(({ kustomization, path }) => (kustomization ? patchesOf(path, seen) : [])));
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
