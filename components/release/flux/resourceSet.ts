// A ResourceSet of the Flux Operator renders objects from a template and applies them. It differs from a
// Kustomization in three ways: it is paused with an annotation, so its generation does not change; it cannot be
// told to leave one object alone; and it has no source, because its template is part of its own spec.
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { durationSeconds, type Kustomization } from "./fluxObjects.ts";

export const OPERATOR_GROUP = "fluxcd.controlplane.io";
/** The field manager with which the Flux Operator applies objects. */
export const OPERATOR_MANAGER = "flux-operator";
/** The annotation that pauses a ResourceSet if its value is "disabled". */
export const OPERATOR_RECONCILE = `${OPERATOR_GROUP}/reconcile`;
const DEFAULT_TIMEOUT_SECONDS = 300;

/** The fields of a ResourceSet that this program reads. */
export interface ResourceSet extends KubeObject {
  spec?: { steps?: readonly object[] };
  status?: Pick<NonNullable<Kustomization["status"]>, "lastHandledReconcileAt" | "conditions">;
}

export function isResourceSet(path: string): boolean {
  return path.startsWith(`/apis/${OPERATOR_GROUP}/`);
}

export function isDisabled({ metadata }: KubeObject): boolean {
  return metadata?.annotations?.[OPERATOR_RECONCILE]?.toLowerCase() === "disabled";
}

/**
 * Returns true once the operator has answered the newest request for a reconciliation. It works on a
 * ResourceSet once at a time, and answers at the end, even if the ResourceSet is disabled. So a reconciliation
 * that began before the request has ended by then.
 */
export function hasAnswered({ metadata, status }: ResourceSet): boolean {
  const request = metadata?.annotations?.["reconcile.fluxcd.io/requestedAt"];
  return request === undefined || request === status?.lastHandledReconcileAt;
}

/**
 * Returns true if the ResourceSet has applied all its objects in answer to the newest request. Its health check
 * need not have passed, because it may wait for a HelmRelease that is still suspended. With `spec.steps`, a
 * failed health check keeps the later steps from being applied, so it does not count.
 */
export function hasApplied(set: ResourceSet): boolean {
  if (isDisabled(set) || !hasAnswered(set)) return false;
  const ready = set.status?.conditions?.find(({ type }) => type === "Ready");
  const isUnhealthy =
    ready?.reason === "ReconciliationFailed" && /health check failed/.test(ready.message ?? "");
  return ready?.status === "True" || (isUnhealthy && !set.spec?.steps?.length);
}

/** Returns how long the health check of one reconciliation may take, in seconds. */
export function timeoutSeconds({ metadata }: KubeObject): number {
  return (
    durationSeconds(metadata?.annotations?.[`${OPERATOR_GROUP}/reconcileTimeout`] ?? "") ||
    DEFAULT_TIMEOUT_SECONDS
  );
}
