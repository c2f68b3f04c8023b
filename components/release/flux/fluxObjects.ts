import type { KubeObject } from "../../cluster/kubeObject.ts";
import { parseGoDurationMs } from "../../text/goDuration.ts";

/** The fields of a Flux Kustomization that this program reads. */
export interface Kustomization extends KubeObject {
  spec?: {
    suspend?: boolean;
    interval?: string;
    timeout?: string;
    sourceRef?: { kind?: string; name?: string; namespace?: string };
    postBuild?: {
      substitute?: Record<string, string>;
      substituteFrom?: { kind?: string; name?: string }[];
      substituteStrategy?: string;
    };
  };
  status?: {
    lastAppliedRevision?: string;
    lastAttemptedRevision?: string;
    lastHandledReconcileAt?: string;
    conditions?: Condition[];
  };
}

interface Condition {
  readonly type: string;
  readonly status: string;
  readonly reason?: string;
  readonly message?: string;
  readonly observedGeneration?: number;
}

/**
 * Returns true if the Kustomization has applied its objects since its spec last changed. Health checks need
 * not have passed: they run after the apply, and may be waiting for a HelmRelease that is still suspended.
 */
export function appliedSince(owner: Kustomization): boolean {
  const generation = owner.metadata?.generation ?? 0;
  const of = (type: string) => {
    const found = owner.status?.conditions?.find((one) => one.type === type);
    return (found?.observedGeneration ?? -1) >= generation ? found : undefined;
  };
  const ready = of("Ready");
  return ready?.status === "True" || ready?.reason === "HealthCheckFailed" || of("Healthy") !== undefined;
}

/**
 * Returns the revision that the Kustomization applied last. `lastAppliedRevision` is not enough, because Flux
 * only updates it once the objects are also healthy.
 */
export function appliedRevision({ status }: Kustomization): string | undefined {
  const ready = status?.conditions?.find(({ type }) => type === "Ready");
  // The health check has failed, or a newer revision has cancelled it.
  const isUnhealthy = ready?.status === "False" && ready.reason?.startsWith("HealthCheck") === true;
  return (isUnhealthy ? status?.lastAttemptedRevision : undefined) ?? status?.lastAppliedRevision;
}

/**
 * Returns true while the Kustomization is being reconciled. A Kustomization that is waiting to retry counts
 * as idle, although its Reconciling condition is true, because a suspended Kustomization never retries. A
 * Kustomization without a status also counts as idle.
 */
export function isReconciling(owner: Kustomization): boolean {
  const found = owner.status?.conditions?.find(({ type }) => type === "Reconciling");
  return found?.status === "True" && found.reason !== "ProgressingWithRetry";
}

/**
 * Returns the maximum duration of one reconciliation in seconds: the Kustomization's timeout, or its interval
 * if it has no timeout, or 0 if it has neither.
 */
export function runSeconds(owner: Kustomization): number {
  return durationSeconds(owner.spec?.timeout ?? owner.spec?.interval ?? "");
}

/** Converts a duration such as `1m30s` to seconds. Returns 0 for any other text. */
export function durationSeconds(text: string): number {
  return (parseGoDurationMs(text) ?? 0) / 1000;
}

/** Returns the reason and message of an owner's Ready condition, for an error message. */
export function describeReadyCondition(owner: Pick<Kustomization, "status">): string {
  const ready = owner.status?.conditions?.find((one) => one.type === "Ready");
  return ready === undefined ? "nothing yet" : `${ready.reason}: ${ready.message ?? ""}`.slice(0, 300);
}

/**
 * Returns true if Flux substitutes `${...}` in the Kustomization's objects. Flux only does so if the
 * Kustomization has variables, or its strategy is "Always".
 */
export function substitutes({ spec }: Kustomization): boolean {
  const { substitute = {}, substituteFrom = [], substituteStrategy } = spec?.postBuild ?? {};
  return substituteStrategy === "Always" || substituteFrom.length > 0 || Object.keys(substitute).length > 0;
}

/**
 * Returns the value of one of the Kustomization's variables. An inline value takes precedence, and otherwise
 * the last ConfigMap that defines the variable. Secrets are not read.
 */
export function variableValue(
  owner: Kustomization,
  name: string,
  configMaps: ReadonlyMap<string, Readonly<Record<string, string>>>,
): string | undefined {
  const { substitute, substituteFrom = [] } = owner.spec?.postBuild ?? {};
  const own = substitute?.[name];
  if (own !== undefined) return own;
  const values = substituteFrom
    .filter(({ kind }) => kind === "ConfigMap")
    .map((one) => configMaps.get(one.name ?? "")?.[name]);
  return values.findLast((value) => value !== undefined);
}
