import type { KubeObject } from "./kubeObject.ts";

export function podsPath(namespace: string): string {
  return `/api/v1/namespaces/${namespace}/pods`;
}

/** Returns the API path of a namespace's Secrets, or of one Secret if `name` is given. */
export function secretsPath(namespace: string, name?: string): string {
  return `/api/v1/namespaces/${namespace}/secrets${name === undefined ? "" : `/${name}`}`;
}

/** Returns the API path of a namespace's ConfigMaps, or of one ConfigMap if `name` is given. */
export function configMapsPath(namespace: string, name?: string): string {
  return `/api/v1/namespaces/${namespace}/configmaps${name === undefined ? "" : `/${name}`}`;
}

export function statefulSetsPath(namespace: string): string {
  return `/apis/apps/v1/namespaces/${namespace}/statefulsets`;
}

/**
 * Guesses the plural resource name of a kind, as kubectl does without API discovery. The guess is correct for
 * every kind in the Helm chart.
 */
export function resourceOf(kind: string): string {
  return `${kind
    .toLowerCase()
    .replace(/s$/, "se")
    .replace(/(?<![aeiou])y$/, "ie")}s`;
}

/**
 * Returns the API path of the collection that a namespaced object belongs to.
 * @param namespace the namespace to use if the object does not specify one
 */
export function collectionPath(
  { apiVersion = "", kind = "", metadata }: KubeObject,
  namespace: string,
): string {
  const root = apiVersion.includes("/") ? `/apis/${apiVersion}` : `/api/${apiVersion}`;
  return `${root}/namespaces/${metadata?.namespace ?? namespace}/${resourceOf(kind)}`;
}
