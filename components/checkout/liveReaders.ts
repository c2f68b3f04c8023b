// Reads the objects with which this cluster follows Git. They show which of a repository's overlays is this cluster's.
import { itemsOf, type KubeReader } from "../cluster/kubeClient";
import type { KubeObject } from "../cluster/kubeObject";
import { APPLICATIONS, applies } from "../release/argocd/argoApplications";
import { applierOf } from "../release/flux/fluxOwner";
import { helmReleaseIn } from "../release/flux/helmRelease";
import { ifForbidden } from "../release/ifForbidden";
import type { ReleaseName } from "../release/release";
import { findRelease } from "../release/releaseReader";
import type { LiveInstallation } from "./sharedFiles";

const FLUX = "/apis/kustomize.toolkit.fluxcd.io/v1";

/**
 * Lists the cluster's Flux Kustomizations and Argo CD Applications, as far as the user may, and finds the one that
 * applies the release.
 * @throws KubeError if a request fails for another reason than a missing permission
 */
export async function readThisCluster(kube: KubeReader, name: ReleaseName): Promise<LiveInstallation> {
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
