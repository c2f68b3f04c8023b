// Builds the graph of what reads what, from a commit and this cluster's live objects.
import { at } from "../../cluster/fields.ts";
import { applicationsOf } from "./applicationSets.ts";
import { applierOf, type Applier, type Target } from "./appliers.ts";
import { MANIFEST_NAME, type CommitTree } from "./commitTree.ts";
import { itemsAt, readKustomizations, type Kustomization } from "./kustomizations.ts";
import { globMatcher, hasPlaceholder, joinPath } from "./paths.ts";
import { Repositories } from "./repositories.ts";

const WORDS = ["kustomize.toolkit.fluxcd.io/", "argoproj.io/v1", "GitRepository", "OCIRepository"];
const KINDS = /kind["']?: *["']?(Kustomization|Application|ApplicationSet|GitRepository|OCIRepository)\b/;

export interface Node {
  /** A `listing` is a folder whose files are read without being named. A `link` is one that nothing uses. */
  readonly kind: "file" | "kustomization" | "listing" | "link" | "applier";
  readonly path: string;
  readonly kustomization?: Kustomization;
  readonly applier?: Applier;
  readonly readers: Set<Node>;
  readonly reads: Set<Node>;
}

export type ApplierNode = Node & { readonly applier: Applier };

export class Graph {
  readonly inGit: ApplierNode[] = [];
  readonly live: ApplierNode[] = [];
  /** The live object that applies this release. */
  owner: ApplierNode | undefined;
  private readonly nodes = new Map<string, Node>();
  private readonly pending: (() => void)[] = [];
  readonly tree: CommitTree;
  readonly kustomizations: ReadonlyMap<string, Kustomization>;
  /** The files that may have an applier. */
  readonly manifestFiles: readonly string[];
  /** True if Git configures the Flux Operator, which creates the root Kustomization from that. */
  readonly hasFluxInstance: boolean;

  private constructor(
    tree: CommitTree,
    kustomizations: ReadonlyMap<string, Kustomization>,
    manifestFiles: readonly string[],
    hasFluxInstance: boolean,
  ) {
    this.tree = tree;
    this.kustomizations = kustomizations;
    this.manifestFiles = manifestFiles;
    this.hasFluxInstance = hasFluxInstance;
  }

  static async build(tree: CommitTree, objects: readonly unknown[], owner: unknown): Promise<Graph> {
    const [kustomizations, remotes, files, instances] = await Promise.all([
      readKustomizations(tree),
      tree.remoteUrls(),
      tree.filesWith(WORDS).then(async (found) => (await tree.load(found), found)),
      tree.filesWith(["kind: FluxInstance", "flux-instance"]),
    ]);
    const manifests = files.flatMap((file) =>
      tree
        .documents(file, KINDS)
        .flatMap((one) => (at(one, "kind") === "List" ? itemsAt(one, "items") : [one]))
        .filter((object) => at(object, "kind") !== undefined)
        .map((object) => ({ file, object })),
    );
    const inGit = manifests.map(({ object }) => object);
    const context = { tree, repositories: new Repositories(tree, remotes, inGit, owner) };
    const graph = new Graph(tree, kustomizations, files, instances.length > 0);
    const written: Applier[] = [];
    for (const { file, object } of manifests) {
      const isSet = at(object, "kind") === "ApplicationSet";
      for (const one of isSet
        ? await applicationsOf(context, object, file)
        : [applierOf(context, object, file)])
        if (one !== undefined) written.push(withoutPlaceholders(one));
    }
    const own = applierOf(context, owner);
    const live = objects.flatMap((object) => applierOf(context, object) ?? []);
    for (const one of written)
      graph.inGit.push(graph.addApplier(isUnfinished(one, [written, live]) ? { ...one, targets: [] } : one));
    if (own !== undefined) graph.live.push((graph.owner = graph.addApplier(own)));
    for (const one of live)
      if (one.kind !== own?.kind || one.name !== own.name || one.objectNamespace !== own.objectNamespace)
        graph.live.push(graph.addApplier(one));
    for (const folder of kustomizations.keys()) graph.listed(folder);
    graph.expand();
    for (const link of [...tree.links.keys()].filter((one) => !tree.usedLinks.has(one)))
      graph.node("link", link, "", () => graph.targetsOf({ as: "flux", path: link }));
    graph.expand();
    return graph;
  }

  file(path: string): Node {
    return this.node("file", path, "", () => []);
  }

  private addApplier(applier: Applier): ApplierNode {
    const path = applier.file ?? "";
    const node: ApplierNode = { kind: "applier", path, applier, readers: new Set(), reads: new Set() };
    for (const target of applier.targets) for (const one of this.targetsOf(target)) connect(node, one);
    // A HelmRelease is a manifest like any other, which a kustomization can rename or move.
    if (applier.kind === "HelmRelease" && applier.file !== undefined) connect(this.file(applier.file), node);
    return node;
  }

  private targetsOf({ as, path: written, directory }: Target): Node[] {
    const { tree } = this;
    const path = tree.resolve("", written);
    if (path === undefined) return [];
    if (!tree.isFolder(path)) return as === "values" || tree.isFile(path) ? [this.file(path)] : [];
    if (as === "values") return [];
    if (as === "templates") {
      const templates = (): Node[] => this.manifests(tree.below(joinPath(path, "templates")!));
      return [this.node("listing", path, as, templates)];
    }
    if (this.kustomizations.has(path) && directory?.recurse !== true) return [this.listed(path)];
    if (as === "flux") {
      const isRead = (one: string): boolean =>
        /\.ya?ml$/.test(one) || tree.isFolder(one) || tree.links.has(one);
      const entries = (): string[] => tree.entriesOf(path).filter(isRead);
      return [
        this.node("listing", path, as, () => entries().flatMap((one) => this.targetsOf({ as, path: one }))),
      ];
    }
    const list = (): Node[] => {
      const isIncluded = globMatcher(directory?.include || "*", true);
      const isExcluded = globMatcher(directory?.exclude ?? "", true);
      const isRead = (name: string): boolean => isIncluded(name) && !isExcluded(name);
      const all = directory?.recurse === true ? tree.below(path) : tree.entriesOf(path);
      return this.manifests(all.filter((one) => isRead(path === "" ? one : one.slice(path.length + 1))));
    };
    return [this.node("listing", path, JSON.stringify(directory), list)];
  }

  private manifests(paths: readonly string[]): Node[] {
    const files = paths.filter((one) => MANIFEST_NAME.test(one));
    return files.flatMap((one) => this.tree.resolve("", one) ?? []).map((one) => this.file(one));
  }

  /** Returns the node for a path that a kustomization lists. */
  private listed(path: string): Node {
    const kustomization = this.kustomizations.get(path);
    if (kustomization === undefined) return this.file(path);
    const paths = [kustomization.file, ...kustomization.paths];
    return this.node("kustomization", path, "", () => paths.map((one) => this.listed(one)));
  }

  /** Creates each node once. What it reads is added later, so that a long chain cannot overflow the stack. */
  private node(kind: Node["kind"], path: string, variant: string, reads: () => Node[]): Node {
    const key = `${kind}\0${variant}\0${path}`;
    const known = this.nodes.get(key);
    if (known !== undefined) return known;
    const kustomization = kind === "kustomization" ? this.kustomizations.get(path) : undefined;
    const node: Node = { kind, path, kustomization, readers: new Set(), reads: new Set() };
    this.nodes.set(key, node);
    if (kind !== "file") this.pending.push(() => reads().forEach((one) => connect(node, one)));
    return node;
  }

  private expand(): void {
    while (this.pending.length > 0) this.pending.pop()!();
  }
}

function connect(reader: Node, read: Node): void {
  reader.reads.add(read);
  read.readers.add(reader);
}

/**
 * Returns true for a Flux Kustomization without a path of its own, if a patch or the live object gives it one.
 * As it is written, it would apply the whole repository, and make one cluster of all.
 */
function isUnfinished({ kind, name, targets }: Applier, appliers: readonly Applier[][]): boolean {
  const hasPath = (other: Applier): boolean =>
    other.kind === kind && other.name === name && Boolean(other.targets[0]?.path);
  return kind === "Kustomization" && targets[0]?.path === "" && appliers.some((some) => some.some(hasPath));
}

/** A field that a template or a variable fills in is treated as if it were absent. */
function withoutPlaceholders(applier: Applier): Applier {
  const fields = [
    "name",
    "objectNamespace",
    "destination",
    "namespace",
    "defaultNamespace",
    "instance",
  ] as const;
  const open = fields.filter((field) => hasPlaceholder(applier[field]));
  return { ...applier, ...Object.fromEntries(open.map((field) => [field, ""])) };
}
