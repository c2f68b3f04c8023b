// Another cluster can apply the same files without leaving a trace in Git. This file tells when the layout allows that.
import { clean } from "../../text/text.ts";
import type { Reading, Search } from "./installations.ts";
import type { ApplierNode } from "./graph.ts";
import { environmentOf } from "./paths.ts";
import { nodesOf, routesTo, type Route } from "./routes.ts";

/**
 * Follows this cluster's live objects from the file up to their root. Returns a clause for each of them that another
 * cluster could have as well.
 * @param own the ways in which this cluster reads the file
 */
export function openLayout({ graph, clusters }: Search, file: string, own: readonly Reading[]): string[] {
  // Another environment would have a folder of its own, which the search finds.
  const isForOneEnvironment = (route: Route): boolean =>
    nodesOf(route).some(({ path }) => environmentOf(path) !== "");
  const pending = new Map<ApplierNode, boolean>();
  const follow = (routes: readonly Route[], isBound: boolean): void => {
    for (const live of graph.live) {
      const route = routes.find(({ top }) => top === live);
      if (route !== undefined && !pending.has(live)) pending.set(live, isBound || isForOneEnvironment(route));
    }
  };
  follow(
    own.map(({ route }) => route),
    false,
  );
  if (pending.size === 0 && graph.owner !== undefined) pending.set(graph.owner, environmentOf(file) !== "");

  const found: string[] = [];
  for (const [live, isBound] of pending) {
    const { kind, name, set } = live.applier;
    const generated = graph.inGit.filter(({ applier }) => set !== undefined && applier.set === set);
    const manifests = clusters.manifestsOf(live);
    const isOpen = [manifests, generated]
      .find((some) => some.length > 0)
      ?.some(({ applier }) => applier.isMany);
    if (set !== undefined && isOpen !== false)
      found.push(`Git does not show for which clusters ApplicationSet ${clean(set)} generates Applications`);
    else if (manifests.length > 0)
      for (const { path } of manifests) follow(routesTo(graph.file(path)), isBound);
    else if (!isBound && !(kind === "Kustomization" && graph.hasFluxInstance))
      found.push(`${kind} ${clean(name)} has no manifest in Git, so another cluster could have a copy of it`);
  }
  return found;
}
