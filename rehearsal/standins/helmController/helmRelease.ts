import { createHash } from "node:crypto";
import { parseGoDurationMs } from "../../../components/text/goDuration.ts";

/** The group, version and plural of Flux's HelmRelease. */
export const helmReleaseApi = {
  group: "helm.toolkit.fluxcd.io",
  version: "v2",
  plural: "helmreleases",
} as const;

/**
 * The finalizer with which Flux delays the deletion of a HelmRelease until its Helm release is uninstalled.
 */
export const finalizer = "finalizers.fluxcd.io";

const prefix = "reconcile.fluxcd.io";

export interface Remediation {
  retries?: number;
  strategy?: "rollback" | "uninstall";
  remediateLastFailure?: boolean;
}

export interface ActionSpec {
  timeout?: string;
  disableWait?: boolean;
  disableWaitForJobs?: boolean;
  disableHooks?: boolean;
  disableTakeOwnership?: boolean;
  disableSchemaValidation?: boolean;
  disableOpenAPIValidation?: boolean;
  createNamespace?: boolean;
  cleanupOnFail?: boolean;
  force?: boolean;
  preserveValues?: boolean;
  keepHistory?: boolean;
  deletionPropagation?: "background" | "foreground" | "orphan";
  crds?: "Skip" | "Create" | "CreateReplace";
  remediation?: Remediation;
}

export interface ValuesReference {
  kind: "Secret" | "ConfigMap";
  name: string;
  valuesKey?: string;
  targetPath?: string;
  optional?: boolean;
  literal?: boolean;
}

export interface IgnoreRule {
  paths: string[];
  target?: { group?: string; version?: string; kind?: string; name?: string; namespace?: string };
}

export interface HelmReleaseSpec {
  chart?: {
    spec: { chart: string; version?: string; sourceRef: { kind: string; name: string; namespace?: string } };
  };
  chartRef?: { kind: string; name: string };
  interval: string;
  timeout?: string;
  suspend?: boolean;
  releaseName?: string;
  targetNamespace?: string;
  storageNamespace?: string;
  maxHistory?: number;
  dependsOn?: { name: string; namespace?: string }[];
  values?: Record<string, unknown>;
  valuesFrom?: ValuesReference[];
  driftDetection?: { mode?: "enabled" | "warn" | "disabled"; ignore?: IgnoreRule[] };
  install?: ActionSpec;
  upgrade?: ActionSpec;
  rollback?: ActionSpec;
  uninstall?: ActionSpec;
}

/**
 * One entry of a HelmRelease's `status.history`, which describes a stored revision of the Helm release. Flux
 * calls this a snapshot.
 */
export interface Snapshot {
  apiVersion?: string;
  action?: string;
  name: string;
  namespace: string;
  version: number;
  status: string;
  digest: string;
  configDigest: string;
  chartName: string;
  chartVersion: string;
  appVersion?: string;
  firstDeployed: string;
  lastDeployed: string;
  deleted?: string;
}

export interface Condition {
  type: string;
  status: "True" | "False" | "Unknown";
  reason: string;
  message: string;
  lastTransitionTime: string;
  observedGeneration?: number;
}

export interface HelmReleaseStatus {
  observedGeneration?: number;
  conditions?: Condition[];
  history?: Snapshot[];
  storageNamespace?: string;
  failures?: number;
  installFailures?: number;
  upgradeFailures?: number;
  lastAttemptedGeneration?: number;
  lastAttemptedRevision?: string;
  lastAttemptedConfigDigest?: string;
  lastAttemptedReleaseAction?: "install" | "upgrade";
  lastAttemptedReleaseActionDuration?: string;
  lastHandledReconcileAt?: string;
  lastHandledForceAt?: string;
  lastHandledResetAt?: string;
}

export interface HelmRelease {
  metadata: {
    name: string;
    namespace: string;
    uid?: string;
    generation: number;
    resourceVersion: string;
    deletionTimestamp?: string;
    finalizers?: string[];
    annotations?: Record<string, string>;
  };
  spec: HelmReleaseSpec;
  status?: HelmReleaseStatus;
}

const longestReleaseName = 53;

/**
 * Returns the name of the Helm release: `spec.releaseName`, or else the HelmRelease's name prefixed with any
 * target namespace. A long name is shortened as Flux does.
 */
export function releaseName(release: HelmRelease): string {
  const { releaseName: given, targetNamespace } = release.spec;
  const name =
    given ?? (targetNamespace ? `${targetNamespace}-${release.metadata.name}` : release.metadata.name);
  if (name.length <= longestReleaseName) return name;
  return `${name.slice(0, 40)}-${createHash("sha256").update(name).digest("hex").slice(0, 12)}`;
}

/** The namespace that the release is installed into, by default the HelmRelease's own. */
export function releaseNamespace(release: HelmRelease): string {
  return release.spec.targetNamespace ?? release.metadata.namespace;
}

/**
 * Returns true if the installed release has a different name, namespace or chart than the HelmRelease now
 * specifies. Flux then uninstalls the old release first.
 */
export function targetChanged(release: HelmRelease, status: HelmReleaseStatus, chartName: string): boolean {
  const [latest] = status.history ?? [];
  if (!status.storageNamespace || !latest) return false;
  const now = [releaseNamespace(release), releaseName(release), chartName];
  return String(now) !== String([latest.namespace, latest.name, latest.chartName]);
}

/** Milliseconds of a Go-style duration such as `1h30m`. @throws when the text is not one. */
export function durationMs(text: string): number {
  const ms = parseGoDurationMs(text);
  if (ms === undefined)
    throw new Error(`found duration "${text}", expected numbers with units such as "10m" or "1h30m"`);
  return ms;
}

/**
 * Returns the timeout of a Helm action in milliseconds. It defaults to the HelmRelease's timeout, and then to
 * 5 minutes.
 */
export function actionTimeoutMs(spec: HelmReleaseSpec, action: ActionSpec | undefined): number {
  return durationMs(action?.timeout ?? spec.timeout ?? "5m");
}

/**
 * Returns the remediation settings for the last attempted action, or undefined if no action has been
 * attempted.
 */
export function activeRemediation(
  spec: HelmReleaseSpec,
  status: HelmReleaseStatus,
): ActiveRemediation | undefined {
  const action = status.lastAttemptedReleaseAction;
  if (!action) return undefined;
  return remediationFor(action, spec, status);
}

export interface ActiveRemediation {
  strategy: "rollback" | "uninstall";
  failures: number;
  exhausted: boolean;
  remediateLastFailure: boolean;
}

/**
 * Returns the remediation settings for an action, with Flux's defaults. A failed install is remediated by
 * uninstalling. The last failed upgrade is remediated if `retries` is greater than zero.
 */
export function remediationFor(
  action: "install" | "upgrade",
  spec: HelmReleaseSpec,
  status: HelmReleaseStatus,
): ActiveRemediation {
  const given = spec[action]?.remediation ?? {};
  const retries = given.retries ?? 0;
  const failures = (action === "install" ? status.installFailures : status.upgradeFailures) ?? 0;
  return {
    strategy: action === "install" ? "uninstall" : (given.strategy ?? "rollback"),
    failures,
    exhausted: retries >= 0 && failures > retries,
    remediateLastFailure: given.remediateLastFailure ?? (action === "upgrade" && retries > 0),
  };
}

/** The value of `reconcile.fluxcd.io/requestedAt`, by which a user asks for a reconcile now. */
export function requestedAt(release: HelmRelease): string | undefined {
  return release.metadata.annotations?.[`${prefix}/requestedAt`];
}

/**
 * Returns true if the forceAt or resetAt annotation contains a request that has not been handled yet, and
 * records the annotation in the status as handled. A request counts only if the requestedAt annotation is new
 * and has the same value.
 */
export function takeRequest(
  release: HelmRelease,
  status: HelmReleaseStatus,
  kind: "force" | "reset",
): boolean {
  const field = kind === "force" ? "lastHandledForceAt" : "lastHandledResetAt";
  const requested = release.metadata.annotations?.[`${prefix}/${kind}At`];
  if (requested === undefined) return false;
  const handled = status[field];
  status[field] = requested;
  const now = requestedAt(release);
  return now === requested && now !== status.lastHandledReconcileAt && handled !== requested;
}
