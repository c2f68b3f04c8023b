import type { Suspendable } from "../pause/pauseRecord";

/** Flux's Kustomization, as far as landing looks at it. */
export interface Kustomization extends Suspendable {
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
 * Pure: whether the Kustomization has applied its objects since its spec last changed.
 * Health checks come after the apply, and may wait for a HelmRelease that is still suspended.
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
 * Pure: the revision whose objects the Kustomization applied last. Flux writes `lastAppliedRevision` only once they are
 * healthy, too.
 */
export function appliedRevision({ status }: Kustomization): string | undefined {
  const ready = status?.conditions?.find(({ type }) => type === "Ready");
  // Failed, or cut short by a newer revision.
  const isUnhealthy = ready?.status === "False" && ready.reason?.startsWith("HealthCheck") === true;
  return (isUnhealthy ? status?.lastAttemptedRevision : undefined) ?? status?.lastAppliedRevision;
}

/**
 * Pure: whether a run of the Kustomization is under way. One that failed stays Reconciling until its retry, which a
 * suspended one never makes: that is idle, and so is one that no controller has said anything about.
 */
export function isAtWork(owner: Kustomization): boolean {
  const found = owner.status?.conditions?.find(({ type }) => type === "Reconciling");
  return found?.status === "True" && found.reason !== "ProgressingWithRetry";
}

/** Pure: how long a run of the Kustomization may take, in seconds: its timeout, else its interval; 0 when it says neither. */
export function runSeconds(owner: Kustomization): number {
  const text = owner.spec?.timeout ?? owner.spec?.interval ?? "";
  const units: Readonly<Record<string, number>> = { ms: 0.001, s: 1, m: 60, h: 3600 };
  const parts = [...text.matchAll(/([0-9.]+)(ms|s|m|h)/g)];
  return parts.reduce((sum, [, number, unit]) => sum + Number(number) * (units[unit ?? ""] ?? 0), 0);
}

/** What the Kustomization says about itself, for an error. */
export function readyWords(owner: Kustomization): string {
  const ready = owner.status?.conditions?.find((one) => one.type === "Ready");
  return ready === undefined ? "nothing yet" : `${ready.reason}: ${ready.message ?? ""}`.slice(0, 300);
}

/** Pure: whether Flux replaces `${...}` in what the Kustomization applies: only where that has a variable, or is told to. */
export function substitutes({ spec }: Kustomization): boolean {
  const { substitute = {}, substituteFrom = [], substituteStrategy } = spec?.postBuild ?? {};
  return substituteStrategy === "Always" || substituteFrom.length > 0 || Object.keys(substitute).length > 0;
}

/**
 * Pure: the value that a ConfigMap among the Kustomization's variables gives; the last that has it counts, and one that
 * is written in the Kustomization itself counts most. Secrets are not read.
 */
export function variableSaid(
  owner: Kustomization,
  name: string,
  configMaps: ReadonlyMap<string, Readonly<Record<string, string>>>,
): string | undefined {
  const { substitute, substituteFrom = [] } = owner.spec?.postBuild ?? {};
  const own = substitute?.[name];
  if (own !== undefined) return own;
  const said = substituteFrom
    .filter(({ kind }) => kind === "ConfigMap")
    .map((one) => configMaps.get(one.name ?? "")?.[name]);
  return said.findLast((value) => value !== undefined);
}
