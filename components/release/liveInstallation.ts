// Reads the objects with which this cluster follows Git. They show which of a repository's overlays is this cluster's.
import { itemsOf, type KubeReader } from "../cluster/kubeClient.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import { APPLICATIONS, applies } from "./argocd/argoApplications.ts";
import { applierOf } from "./flux/fluxOwner.ts";
import { helmReleaseIn } from "./flux/helmRelease.ts";
import { ifForbidden } from "./ifForbidden.ts";
import type { ReleaseName } from "./release.ts";
import { findRelease } from "./releaseReader.ts";

/** What the cluster shows about the release, and about the objects that follow Git. */
export interface LiveInstallation extends Pick<ReleaseName, "release" | "namespace"> {
  readonly ref?: ReleaseName["helmRelease"];
  /** The cluster's Flux Kustomizations and Argo CD Applications. */
  readonly objects: readonly unknown[];
  /** The one of them that applies the release, if there is one. */
  readonly owner?: unknown;
}

const FLUX = "/apis/kustomize.toolkit.fluxcd.io/v1";

/**
 * Lists the cluster's Flux Kustomizations and Argo CD Applications, as far as the user may, and finds the one that
 * applies the release.
 * @throws KubeError if a request fails for another reason than a missing permission
 */
export async function readLiveInstallation(kube: KubeReader, name: ReleaseName): Promise<LiveInstallation> {
  const [release, everywhere, applications = []] = await Promise.all([
    findRelease(kube, name),
    listIfAllowed(kube, `${FLUX}/kustomizations`),
    listIfAllowed(kube, APPLICATIONS),
  ]);
  const applier = applierOf(helmReleaseIn(release));
  const flux = applier?.kind === "Kustomization" ? applier : undefined;
  const beside = `${FLUX}/namespaces/${encodeURIComponent(flux?.namespace ?? "")}/kustomizations`;
  const kustomizations = everywhere ?? (flux && (await listIfAllowed(kube, beside))) ?? [];
  const owner =
    kustomizations.find(
      ({ metadata }) => flux && metadata?.name === flux.name && metadata.namespace === flux.namespace,
    ) ?? applications.find((one) => applies(one, name));
  return {
    release: name.release,
    namespace: name.namespace,
    ref: name.helmRelease,
    objects: [...kustomizations, ...applications],
    owner,
  };
}

/** Returns undefined if the user may not list the objects, and an empty list if the cluster lacks their kind. */
function listIfAllowed(kube: KubeReader, path: string): Promise<KubeObject[] | undefined> {
  return kube.find(path).then((answer) => itemsOf<KubeObject>(path, answer), ifForbidden(undefined));
}
