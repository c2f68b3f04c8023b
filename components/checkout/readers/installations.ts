// Groups the routes to a file into installations, and tells which of them is the one that is being migrated.
import { textAt } from "../../cluster/fields.ts";
import { LOCAL, type Cluster, type Clusters } from "./clusters.ts";
import type { Graph, Node } from "./graph.ts";
import { addTo, areSiblingEnvironments, isAside, reachable } from "./paths.ts";
import { nodesOf, routesTo, type Route } from "./routes.ts";

/** Matches a file with a release or the chart's values, and a file without values, which may get them. */
const RELEASE_FILE = /kind: *["']?(HelmRelease|Application)\b|\bserver["']?:|^(\s|\{\}|---|#[^\n]*(\n|$))*$/;
const NAME_LINES = /^[ \t]*(name|namespace|targetNamespace|releaseName):.*\$\{.*$/gm;

/** A route to the file in one cluster. */
export interface Reading {
  readonly route: Route;
  readonly cluster: Cluster;
  readonly namespace: string;
  /** The Helm release or the affixes that tell it from another installation in its namespace. */
  readonly instance: string;
  readonly chart: string;
}

export interface Installations {
  /** The readings of the installation that is being migrated. */
  readonly own: readonly Reading[];
  /** One list of readings for each other installation. */
  readonly others: readonly (readonly Reading[])[];
  readonly isOwnUnknown: boolean;
  readonly isReadHere: boolean | undefined;
}

export interface Search {
  readonly graph: Graph;
  readonly clusters: Clusters;
  readonly release: string;
  readonly namespace: string;
  /** False if the live objects could not be listed, so that this cluster may have unknown entry points. */
  readonly isListed: boolean;
}

export function installationsOf(search: Search, file: string): Installations {
  const groups = new Map<string, Reading[]>();
  const many: Reading[][] = [];
  for (const one of readingsOf(search, file)) {
    if (one.route.top.applier?.isMany) many.push([one]);
    else addTo(groups, JSON.stringify([one.cluster.id, one.namespace, one.instance, one.route.patches]), one);
  }
  const all = [...groups.values()];
  const local = all.filter(([one]) => isLocal(search, one!.cluster) && !isSecondRelease(search, file, one!));
  const found = local.length > 0 ? withLocal(search, file, all, local) : withoutLocal(search, file, all);
  return { ...found, others: [...found.others, ...many] };
}

/** This cluster is known to read the file. */
function withLocal(search: Search, file: string, all: Reading[][], local: Reading[][]): Installations {
  const [own = [], ...tied] = likeliest(search, local);
  const isOtherApp = ([one]: Reading[]): boolean =>
    one!.cluster.id === own[0]!.cluster.id && !isSameApp(search, file, one!, own[0]!);
  // One of the roots that may be local is this cluster's, so a single one is no other reader.
  const isOwnUnknown = all.filter(([one]) => one!.cluster.mayBeLocal).length > 1;
  const others = all.filter(
    (one) => one !== own && !isOtherApp(one) && (isOwnUnknown || !one[0]!.cluster.mayBeLocal),
  );
  if (!tied.some((one) => others.includes(one))) return { own, others, isOwnUnknown, isReadHere: true };
  return { own: [], others: [own, ...others], isOwnUnknown: true, isReadHere: true };
}

/** No live object leads to the file. */
function withoutLocal(search: Search, file: string, all: Reading[][]): Installations {
  const { owner } = search.graph;
  const readings = all.map(([one]) => one!);
  const definesOwner =
    owner !== undefined && search.clusters.manifestsOf(owner).some(({ path }) => path === file);
  const isElsewhere =
    owner !== undefined &&
    owner.reads.size > 0 &&
    readings.every((one) => !one.cluster.mayBeLocal && (search.isListed || isRival(search, one)));
  const isReadHere = definesOwner || (isElsewhere ? false : undefined);
  const isSecond = (one: Reading, other: Reading): boolean =>
    isSameApp(search, file, one, other) || (one.cluster.id !== other.cluster.id && one.chart === other.chart);
  const isShared = readings.some((one, index) =>
    readings.slice(0, index).some((other) => isSecond(one, other)),
  );
  // An overlay that someone applies by hand has no live object, and may still be this cluster's.
  const isForeign = (one: Reading): boolean =>
    (isReadHere === false && (one.route.top.applier !== undefined || isRival(search, one))) ||
    (one.route.top.kind === "link" && areSiblingEnvironments(one.route.top.path, file));
  if (isShared || readings.some(isForeign))
    return { own: [], others: all, isOwnUnknown: isShared && isReadHere !== false, isReadHere };
  const own = all.length === 1 && isReadHere !== false ? all[0]! : [];
  return { own, others: [], isOwnUnknown: false, isReadHere };
}

function readingsOf(search: Search, file: string): Reading[] {
  const { graph, clusters } = search;
  const text = graph.tree.text(file);
  const fileNamespace = textAt(graph.tree.documents(file)[0], "metadata", "namespace");
  const nameLines = (text.match(NAME_LINES) ?? []).join();
  const routes = routesTo(graph.file(file));
  const tops = new Set(routes.map(({ top }) => top));
  return routes.flatMap((route) => {
    const { top, release, group } = route;
    const { applier } = top;
    const fill = (value: string): string =>
      value.replace(
        /\$\{(\w+)[^}]*\}/g,
        (whole, name: string) =>
          textAt(applier?.variables?.values, name) ?? whole + (applier?.variables?.from ?? ""),
      );
    const namespace =
      release?.namespace ||
      applier?.namespace ||
      route.namespace ||
      release?.objectNamespace ||
      applier?.defaultNamespace ||
      fileNamespace ||
      search.namespace;
    const reading = {
      route,
      namespace: fill(namespace),
      instance: fill([release?.instance, applier?.instance, route.affixes, nameLines].join("")),
      chart: release?.chart ?? applier?.chart ?? "",
    };
    // The live object shows what became of a manifest, after all patches, variables and generators.
    const isLive = ({ id }: Cluster): boolean =>
      applier?.file !== undefined &&
      clusters
        .namesakesOf(top)
        .filter((live) => applier.isMany !== true || live.applier.set === applier.set)
        .filter((live) => applier.name !== "" || tops.has(live))
        .some((live) => id === LOCAL || id === clusters.of(live)[0]?.id);
    return clusters
      .of(top)
      .filter((cluster) => !isLive(cluster) && (cluster.id === LOCAL || !isAside(cluster.root.path, file)))
      .map((cluster) => (group === undefined || cluster.id === LOCAL ? cluster : { ...cluster, id: group }))
      .map((cluster) => ({ ...reading, cluster }));
  });
}

function isLocal({ graph, clusters }: Search, { id }: Cluster): boolean {
  return id === LOCAL || (graph.owner !== undefined && id === clusters.of(graph.owner)[0]?.id);
}

/** Narrows the installations of this cluster down by their applier, namespace and release name. */
function likeliest({ graph, namespace, release }: Search, installations: Reading[][]): Reading[][] {
  const signs: ((one: Reading) => boolean)[] = [
    (one) => one.route.top === graph.owner,
    (one) => one.namespace === namespace,
    (one) => one.instance === release,
    (one) => one.route.affixes !== "" && release.includes(one.route.affixes),
    (one) => one.instance === "",
  ];
  return signs.reduce((some, sign) => {
    const fitting = some.filter((readings) => readings.some(sign));
    return fitting.length > 0 ? fitting : some;
  }, installations);
}

/** Returns false if two apps only have general settings in common: Helm values, a component or a policy. */
function isSameApp({ graph, release }: Search, file: string, one: Reading, other: Reading): boolean {
  const text = graph.tree.text(file);
  if (RELEASE_FILE.test(text)) return true;
  const isGeneralPolicy =
    text.includes("NetworkPolicy") && !/bao|vault/i.test(file + text) && !text.includes(release);
  return (
    one.chart === other.chart && !isGeneralPolicy && !(one.route.hasComponent && other.route.hasComponent)
  );
}

/** Returns true for another applier of this cluster that installs the same thing into another namespace. */
function isSecondRelease(search: Search, file: string, one: Reading): boolean {
  const { graph, namespace } = search;
  const isApart = one.route.top !== graph.owner && one.namespace !== namespace;
  return isApart && RELEASE_FILE.test(graph.tree.text(file)) && isRival(search, one);
}

/** Returns true if a reading has the chart or a base of this release, or is in a neighbouring environment. */
function isRival({ graph: { owner } }: Search, { route, chart }: Reading): boolean {
  if (owner === undefined) return false;
  if (chart !== "" && chart === owner.applier.chart) return true;
  const readsOf = (top: Node): Node[] =>
    [...reachable([top], (node) => (node.kustomization?.isComponent ? [] : node.reads))].filter(
      (node) => node.kustomization?.isComponent === false,
    );
  const own = new Set(readsOf(owner));
  const entries = [...owner.reads].map(({ path }) => path);
  const folder = nodesOf(route).find(({ kind }) => kind !== "applier")!.path;
  const isNeighbour =
    route.top.applier === undefined && entries.some((path) => areSiblingEnvironments(path, folder));
  const nodes = readsOf(route.top);
  // A parent that includes this release's own overlay is no rival.
  return isNeighbour || (nodes.some((node) => own.has(node)) && !nodes.some((node) => owner.reads.has(node)));
}
