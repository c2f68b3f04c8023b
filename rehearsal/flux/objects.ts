import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { OWN_LABELS } from "../objects/namespaces.ts";
import { MAIN } from "./reviewedRepository.ts";
import { FLUX_NAMESPACE, SOURCE, KUSTOMIZATIONS } from "../objects/gitOps.ts";

/** Name of the Kustomization that applies OpenBao's HelmRelease. It is itself defined in Git. */
export const OWNER = "infrastructure-controllers";
/** Name of the root Kustomization, which applies the Kustomization `OWNER`. */
export const PARENT = "flux-system";
export interface Placed {
  readonly collection: string;
  readonly object: KubeObject;
}

/**
 * Returns the objects that `flux bootstrap` would create: the GitRepository, and the root Kustomization that
 * applies all other Kustomizations. The root reconciles every 30 s, so that it runs many times while the
 * migration has its child suspended.
 * @param server address of the rehearsal's Git server
 */
export function fluxObjects(server: string, repository: string): Placed[] {
  const namespace = FLUX_NAMESPACE;
  const of = (collection: string, apiVersion: string, kind: string, spec: object): Placed => ({
    collection,
    object: { apiVersion, kind, metadata: { name: PARENT, namespace }, spec } as KubeObject,
  });
  return [
    {
      collection: "/api/v1/namespaces",
      object: {
        apiVersion: "v1",
        kind: "Namespace",
        metadata: { name: namespace, labels: OWN_LABELS },
      },
    },
    of(SOURCE, "source.toolkit.fluxcd.io/v1", "GitRepository", {
      // This interval is longer than the rehearsal waits, so the migration step that resumes Flux has to
      // request a reconciliation itself.
      interval: "10m",
      url: `${server}/${repository}`,
      ref: { branch: MAIN },
    }),
    of(KUSTOMIZATIONS, "kustomize.toolkit.fluxcd.io/v1", "Kustomization", {
      interval: "30s",
      retryInterval: "30s",
      prune: true,
      path: "./k8s/clusters/prod",
      sourceRef: { kind: "GitRepository", name: PARENT },
      patches: [
        { target: { kind: "Kustomization", name: OWNER }, patch: JSON.stringify(ownerPatch(server)) },
      ],
    }),
  ];
}

/**
 * Returns a patch that adds the rehearsal's label to every object from Git, and points the HelmRepository at
 * the local chart server. Nothing else differs from Git.
 */
function ownerPatch(server: string): object[] {
  const mirror = [{ op: "replace", path: "/spec/url", value: `${server}/charts` }];
  return [
    { op: "add", path: "/spec/commonMetadata", value: { labels: OWN_LABELS } },
    {
      op: "add",
      path: "/spec/patches",
      value: [{ target: { kind: "HelmRepository", name: "openbao" }, patch: JSON.stringify(mirror) }],
    },
  ];
}
