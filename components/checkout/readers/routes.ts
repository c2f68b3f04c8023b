// Follows the graph from a file up to the appliers, and to the overlays that nothing else includes.
import type { Applier } from "./appliers.ts";
import type { Node } from "./graph.ts";
import { environmentOf, folderOf, isInBase, isInside, isOnlyBase, reachable } from "./paths.ts";

/** Name prefixes can double the number of routes at each level of a repository. */
const MAX_ROUTES_PER_NODE = 200;

/** One way in which `top` reads a file. Two routes from one top differ in the namespace, names or patches. */
export interface Route {
  readonly top: Node;
  /** The rest of the route, towards the file. */
  readonly below?: Route;
  /** The namespace that the outermost kustomization sets, or "". */
  readonly namespace: string;
  readonly affixes: string;
  /** Identifies the patches on the route, which may give the release another name or namespace. */
  readonly patches: string;
  /** The HelmRelease that reads the file. */
  readonly release?: Applier;
  readonly hasComponent: boolean;
  /** Overlays of one environment that only a list of resources ties together have the same group. */
  readonly group?: string;
}

export function routesTo(file: Node): Route[] {
  const isValues = [...file.readers].some(({ kind }) => kind === "applier");
  // An Application that lists a folder does not install the Helm values that it finds there.
  const readersOf = (node: Node): Node[] =>
    isEntryPoint(node)
      ? []
      : [...node.readers].filter(({ kind }) => !(node === file && isValues && kind === "listing"));
  const idle = idleNodes(file, readersOf);
  const routes: Route[] = [];
  const seen = new Map<Node, Set<string>>();
  const queue: Route[] = [{ top: file, namespace: "", affixes: "", patches: "", hasComponent: false }];
  for (const route of queue) {
    const readers = readersOf(route.top).filter((node) => !idle.has(node));
    if (readers.length === 0 && route.top !== file) routes.push(route);
    for (const top of readers) {
      const next: Route = {
        top,
        below: route,
        namespace: top.kustomization?.namespace || route.namespace,
        affixes: route.affixes + (top.kustomization?.affixes ?? ""),
        patches:
          route.patches + (top.kustomization?.hasPatches ? `${top.path}\0` : (top.applier?.renames ?? "")),
        release: route.release ?? (top.applier?.kind === "HelmRelease" ? top.applier : undefined),
        hasComponent: route.hasComponent || top.kustomization?.isComponent === true,
      };
      const { release } = next;
      const key = [
        next.namespace,
        next.affixes,
        next.patches,
        release?.instance,
        release?.namespace,
        release?.objectNamespace,
      ];
      const keys = seen.get(top) ?? new Set();
      if (keys.has(key.join()) || keys.size >= MAX_ROUTES_PER_NODE) continue;
      seen.set(top, keys.add(key.join()));
      queue.push(next);
    }
  }
  if (routes.some(({ top }) => isEntryPoint(top))) return routes;
  return routes.map((route) => {
    const outermost = [...reachable([route.top], readersOf)].at(-1)!;
    return { ...route, group: `${outermost.path}\0${environmentOf(route.top.path)}` };
  });
}

/** Returns the nodes of a route, from its top to the file. */
export function nodesOf(route: Route): Node[] {
  return [...reachable([route], ({ below }) => (below === undefined ? [] : [below]))].map(({ top }) => top);
}

function isEntryPoint({ applier }: Node): boolean {
  return applier !== undefined && applier.kind !== "HelmRelease";
}

/**
 * Returns the nodes above a file that no cluster seems to apply. Nothing that is in use includes them, and they
 * do not look like an overlay: they are components, bases, or lists of other kustomizations.
 */
function idleNodes(file: Node, readersOf: (node: Node) => Node[]): Set<Node> {
  const above = reachable([file], readersOf);
  const applied = new Set([...above].filter((node) => readersOf(node).some(isEntryPoint)));
  const appliedPaths = [...applied].map(({ path }) => path);
  const besideApplied = reachable([file], (node) => (applied.has(node) ? [] : readersOf(node)));
  const linkCount = [...above].filter(({ kind }) => kind === "link").length;
  const below = (node: Node): Node[] => [...node.reads].filter((one) => above.has(one));
  const nameOf = (path: string): string => environmentOf(path).split("/").at(-1)!;

  const isIdle = (node: Node): boolean => {
    const { kind, path, kustomization } = node;
    if (kind === "link") return linkCount === 1 && environmentOf(folderOf(path)) === "";
    if (kustomization === undefined) return kind === "listing";
    if (kustomization.isComponent || isOnlyBase(path, file.path)) return true;
    if (appliedPaths.some((one) => isInside(one, path))) return true;
    // It only leads to the file through folders that are applied by themselves.
    if (!besideApplied.has(node)) {
      if (nameOf(path) !== "") return appliedPaths.some((one) => nameOf(one) === nameOf(path));
      return kustomization.isPlainList && !appliedPaths.some((one) => isInBase(one));
    }
    const isParent = environmentOf(path) === "" && below(node).every((one) => isInside(one.path, path));
    return isParent && (kustomization.isPlainList || isInside(file.path, path));
  };

  // Links can make listings read each other, so a listing may have readers although nothing uses it.
  const tops = [...above].filter((node) => readersOf(node).length === 0);
  const inUse = reachable(
    tops.filter((node) => !isIdle(node)),
    below,
  );
  const idle = new Set(
    [...tops, ...[...above].filter(({ kind }) => kind === "listing")].filter((node) => !inUse.has(node)),
  );
  const idleReaders = new Map<Node, number>();
  for (const node of idle) {
    for (const next of below(node)) {
      idleReaders.set(next, (idleReaders.get(next) ?? 0) + 1);
      if (idleReaders.get(next) === next.readers.size && isIdle(next)) idle.add(next);
    }
  }
  return idle;
}
