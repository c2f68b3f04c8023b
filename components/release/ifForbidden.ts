import { KubeError } from "../cluster/kubeClient.ts";

/** A `catch` handler for a request that the user may lack the permission for. It rethrows every other error. */
export function ifForbidden<T>(fallback: T): (error: unknown) => T {
  return (error) => {
    if (error instanceof KubeError && error.status === 403) return fallback;
    throw error;
  };
}
