import type { KubeClient } from "../../cluster/kubeClient";
import { fluxFacts } from "../../release/flux/fluxFacts";
import { kustomizationPath } from "../../release/pause/pauseRecord";
import type { Kustomization } from "../../release/flux/fluxObjects";
import { pluralOf, sourceOf } from "../../release/flux/fluxSources";
import { rights, type Right } from "../../cluster/right";

/** In the namespace of the Kustomization that applies the HelmRelease. */
export const OWNER_RIGHTS: readonly Right[] = [
  ...rights("cutover", "get list watch patch", "kustomizations", "kustomize.toolkit.fluxcd.io"),
  ...rights("land", "get", "configmaps"),
];

/** In the HelmRelease's namespace, where that is not OpenBao's: Helm's record is there, and what spec.valuesFrom names. */
export const HOME_RIGHTS: readonly Right[] = [
  ...fluxFacts.rights,
  ...rights("network", "get", "helmcharts", "source.toolkit.fluxcd.io"),
  ...rights("network", "get list", "secrets"),
  ...rights("network", "get", "configmaps"),
];

/** In the namespace of its source. @param plural such as "gitrepositories" */
export function sourceRights(plural: string): Right[] {
  return rights("cutover", "get patch", plural, "source.toolkit.fluxcd.io");
}

/**
 * What stages cutover and land need of the Kustomization that applies the HelmRelease: to pause it and watch that it stays
 * so, to ask its source for a look before it runs again (which the way back does, too), and to see the variables that it
 * puts in.
 */
export async function ownerRights(
  kube: KubeClient,
  { namespace, name }: { readonly namespace: string; readonly name: string },
): Promise<Right[]> {
  const within = (all: readonly Right[], where: string): Right[] =>
    all.map((right) => ({ ...right, namespace: where }));
  // One that cannot be read shows as the right that is missing.
  const owner = await kube.find<Kustomization>(kustomizationPath(namespace, name)).catch(() => undefined);
  const source = owner === undefined ? undefined : sourceOf(owner, namespace);
  return [
    ...within(OWNER_RIGHTS, namespace),
    ...(source === undefined ? [] : within(sourceRights(pluralOf(source)), source.namespace)),
  ];
}
