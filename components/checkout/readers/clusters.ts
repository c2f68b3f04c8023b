// Tells which clusters an applier or overlay belongs to. A cluster is known by its root: a live object, a
// destination, or the manifest or overlay that nothing else in the repository applies.
import type { Applier } from "./appliers.ts";
import type { ApplierNode, Graph, Node } from "./graph.ts";
import { addTo, reachable } from "./paths.ts";
import { routesTo, type Route } from "./routes.ts";

/** The cluster that has the live objects. */
export const LOCAL = "local";

export interface Cluster {
  readonly id: string;
  readonly root: Node;
  /** True if this cluster's live objects match the manifests of this root as well as those of another. */
  readonly mayBeLocal: boolean;
}

export class Clusters {
  private readonly routes = new Map<string, Route[]>();
  private readonly ancestors = new Map<Node, Set<Node>>();
  private readonly ids = new Map<Node, string>();
  private readonly manifestsByName = new Map<string, ApplierNode[]>();
  private readonly liveByName = new Map<string, ApplierNode[]>();
  private readonly manifests = new Map<Node, ApplierNode[]>();
  private readonly localRoots = new Set<string>();
  private readonly possibleRoots = new Set<string>();
  private readonly graph: Graph;

  constructor(graph: Graph) {
    this.graph = graph;
    for (const node of graph.inGit) addTo(this.manifestsByName, node.applier.name, node);
    for (const node of graph.live) addTo(this.liveByName, node.applier.name, node);
    const choices = graph.live.map((live) => this.rootsOfManifests(live));
    for (const roots of choices) if (roots.length === 1) this.localRoots.add(roots[0]!);
    for (const roots of choices)
      if (!roots.some((root) => this.localRoots.has(root)))
        roots.forEach((root) => this.possibleRoots.add(root));
  }

  of(top: Node): Cluster[] {
    const clusters = this.rootsOf(top).map((root): [string, Cluster] => {
      const id = this.idOf(root);
      return [id, { id: this.localRoots.has(id) ? LOCAL : id, root, mayBeLocal: this.possibleRoots.has(id) }];
    });
    return [...new Map(clusters).values()];
  }

  /** Returns the live objects with the name of a manifest, or the manifests with the name of a live object. */
  namesakesOf({ applier }: Node): ApplierNode[] {
    if (applier === undefined) return [];
    // A manifest whose name is a template has no name here, and can be that of any live object.
    const manifests = (): ApplierNode[] =>
      [applier.name, ""].flatMap((name) => this.manifestsByName.get(name) ?? []);
    const live = applier.name === "" ? this.graph.live : (this.liveByName.get(applier.name) ?? []);
    // A kustomization can replace the namespace of a manifest.
    const isMoved = ({ file }: Applier, { objectNamespace }: Applier): boolean =>
      file !== undefined && this.routesTo(file).some(({ namespace }) => namespace === objectNamespace);
    return (applier.file === undefined ? manifests() : live).filter(
      ({ applier: other }) =>
        other.kind === applier.kind &&
        (agree(other.objectNamespace, applier.objectNamespace) ||
          isMoved(applier, other) ||
          isMoved(other, applier)),
    );
  }

  /** Returns the manifests from which a live object may come. */
  manifestsOf(live: ApplierNode): ApplierNode[] {
    if (!this.manifests.has(live)) this.manifests.set(live, this.findManifests(live));
    return this.manifests.get(live)!;
  }

  private findManifests(live: ApplierNode): ApplierNode[] {
    const similar = this.namesakesOf(live).filter(
      (one) => [...one.reads].some((node) => live.reads.has(node)) || one.reads.size + live.reads.size === 0,
    );
    const sameTarget = similar.filter(
      ({ applier }) =>
        applier.destination === live.applier.destination &&
        agree(applier.namespace, live.applier.namespace) &&
        agree(applier.defaultNamespace, live.applier.defaultNamespace),
    );
    const equal = sameTarget.filter(
      ({ reads }) => reads.size === live.reads.size && [...reads].every((node) => live.reads.has(node)),
    );
    const variables = ({ applier }: ApplierNode): string =>
      JSON.stringify([Object.entries(applier.variables?.values ?? {}).sort(), applier.variables?.from]);
    const identical = equal.filter((one) => variables(one) === variables(live));
    const isPatched = ({ path }: Node): boolean =>
      [...reachable([this.graph.file(path)], (node) => (node.applier ? [] : node.readers))].some(
        ({ kustomization }) => kustomization?.isPlainList === false,
      );
    const closest = [identical, equal, sameTarget].find((some) => some.length > 0);
    if (closest !== undefined) return closest;
    // A patch can change a manifest's destination, or lead it from a base to an overlay of that base.
    const read = reachable<Node>([live], ({ reads }) => reads);
    return this.namesakesOf(live).filter(
      (one) => [...one.reads].some((node) => read.has(node)) && isPatched(one),
    );
  }

  /** Returns the roots from which a live object may come, unless another live object applies its manifest. */
  private rootsOfManifests(live: ApplierNode): string[] {
    const rootsOf = (manifests: ApplierNode[]): Node[] =>
      manifests
        .filter(({ applier }) => applier.destination === "")
        .flatMap((one) => this.rootsOf(one))
        .filter((root) => root !== live);
    if (rootsOf(this.namesakesOf(live)).some((root) => this.idOf(root) === LOCAL)) return [];
    const roots = rootsOf(this.manifestsOf(live));
    const isContradicted = (root: Node): boolean => {
      const namesakes = this.namesakesOf(root);
      return (
        namesakes.length > 0 && !namesakes.some((one) => this.manifestsOf(one).some((its) => its === root))
      );
    };
    const possible = roots.filter((root) => !root.applier?.destination && !isContradicted(root));
    return [...new Set(possible.map((root) => this.idOf(root)))];
  }

  /** A root has nothing above it, or is part of a cycle, as Flux's `flux-system` is, which applies itself. */
  private rootsOf(top: Node): Node[] {
    return [...this.ancestorsOf(top)].filter((node) => {
      for (const one of this.ancestorsOf(node)) if (!this.ancestorsOf(one).has(node)) return false;
      return true;
    });
  }

  private idOf(root: Node): string {
    const { applier } = root;
    if (applier?.destination) return `destination ${applier.destination}`;
    if (applier !== undefined && applier.file === undefined) return LOCAL;
    // The members of a cycle are one cluster, and so are the local Applications of one ApplicationSet.
    const id = applier?.set === undefined ? (this.ids.get(root) ?? `root ${this.ids.size}`) : undefined;
    if (id === undefined) return `set ${applier?.set} ${root.path}`;
    for (const member of this.ancestorsOf(root)) this.ids.set(member, id);
    return id;
  }

  private ancestorsOf(top: Node): Set<Node> {
    const parentsOf = ({ applier }: Node): Node[] =>
      applier?.file === undefined || applier.destination !== ""
        ? []
        : this.routesTo(applier.file).map((route) => route.top);
    if (!this.ancestors.has(top)) this.ancestors.set(top, reachable([top], parentsOf));
    return this.ancestors.get(top)!;
  }

  private routesTo(file: string): Route[] {
    if (!this.routes.has(file)) this.routes.set(file, routesTo(this.graph.file(file)));
    return this.routes.get(file)!;
  }
}

function agree(one: string, other: string): boolean {
  return one === "" || other === "" || one === other;
}
