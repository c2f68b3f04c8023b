import type { KubeObject } from "../../cluster/kubeObject.ts";
import { OPERATOR_GROUP } from "./resourceSet.ts";
import type { KubeReader } from "../../cluster/kubeClient.ts";

/** Tells kustomize-controller to leave this one object alone, even when a parent runs again. */
export const RECONCILE = "kustomize.toolkit.fluxcd.io/reconcile";

/** Returns the API path of the Kustomization that applies the object, or undefined if there is none. */
export function ownerPath(object: KubeObject | undefined): string | undefined {
  const applier = applierOf(object);
  return applier?.kind === "Kustomization" ? applier.path : undefined;
}

/** The Kustomization or ResourceSet that applies an object. */
export interface Applier {
  readonly kind: "Kustomization" | "ResourceSet";
  readonly namespace: string;
  readonly name: string;
  readonly path: string;
}

/** The prefix of the labels `name` and `namespace`, with which each kind marks what it applies. */
export const APPLIER_LABELS = {
  Kustomization: "kustomize.toolkit.fluxcd.io",
  ResourceSet: `resourceset.${OPERATOR_GROUP}`,
} as const;

/**
 * Returns what applies the object, according to its labels. A Kustomization takes precedence, because a
 * ResourceSet removes the labels of a Kustomization from the objects that it takes over.
 */
export function applierOf(object: KubeObject | undefined): Applier | undefined {
  const labels = object?.metadata?.labels ?? {};
  for (const kind of ["Kustomization", "ResourceSet"] as const) {
    const [name, namespace] = ["name", "namespace"].map((key) => labels[`${APPLIER_LABELS[kind]}/${key}`]);
    if (name === undefined || namespace === undefined) continue;
    const [space, own] = [encodeURIComponent(namespace), encodeURIComponent(name)];
    const path =
      kind === "Kustomization"
        ? kustomizationPath(space, own)
        : `/apis/${OPERATOR_GROUP}/v1/namespaces/${space}/resourcesets/${own}`;
    return { kind, namespace, name, path };
  }
  return undefined;
}

export function isAppliedByResourceSet(object: KubeObject | undefined): boolean {
  return applierOf(object)?.kind === "ResourceSet";
}

/** An applier together with its live object. */
export interface Owner extends Applier {
  readonly object: KubeObject;
}

/**
 * Reads the objects that have to be paused so that `object` is left alone, the outermost first: its applier,
 * and each ResourceSet that applies one of these. A Kustomization further up keeps running, because the
 * annotation `RECONCILE` keeps it away.
 * @throws KubeError if one of them does not exist
 */
export async function pausedOwners(
  kube: Pick<KubeReader, "get">,
  object: KubeObject | undefined,
): Promise<Owner[]> {
  const owners: Owner[] = [];
  let next = applierOf(object);
  while (next !== undefined) {
    const owner = { ...next, object: await kube.get<KubeObject>(next.path) };
    owners.unshift(owner);
    const above = applierOf(owner.object);
    const isNew = !owners.some(({ path }) => path === above?.path);
    next = isNew && above?.kind === "ResourceSet" ? above : undefined;
  }
  return owners;
}

export function kustomizationPath(namespace: string, name: string): string {
  return `/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/${namespace}/kustomizations/${name}`;
}

/**
 * Returns the namespace in an API path, such as `flux-system` for
 * `/apis/GROUP/v1/namespaces/flux-system/PLURAL/NAME`.
 */
export function namespaceOf(path: string): string {
  return path.split("/").at(-3) ?? "";
}
