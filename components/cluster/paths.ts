import type { KubeObject } from "./kubeObject";

export function podsPath(namespace: string): string {
  return `/api/v1/namespaces/${namespace}/pods`;
}

/** A namespace's Secrets, or the one of this name. */
export function secretsPath(namespace: string, name?: string): string {
  return `/api/v1/namespaces/${namespace}/secrets${name === undefined ? "" : `/${name}`}`;
}

export function statefulSetsPath(namespace: string): string {
  return `/apis/apps/v1/namespaces/${namespace}/statefulsets`;
}

/** The resource of a kind, guessed as kubectl does without discovery. That is right for every kind of the chart. */
export function resourceOf(kind: string): string {
  return `${kind
    .toLowerCase()
    .replace(/s$/, "se")
    .replace(/(?<![aeiou])y$/, "ie")}s`;
}

/** Where objects of this kind are in a namespace. @param namespace for an object that names none */
export function collectionPath(
  { apiVersion = "", kind = "", metadata }: KubeObject,
  namespace: string,
): string {
  const root = apiVersion.includes("/") ? `/apis/${apiVersion}` : `/api/${apiVersion}`;
  return `${root}/namespaces/${metadata?.namespace ?? namespace}/${resourceOf(kind)}`;
}
