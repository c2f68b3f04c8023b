import type { KubeObject } from "../cluster/kubeObject";
import { record } from "../openbao/openBaoStatus";
import type { Delivery } from "../config/deliveryConfig";

/** Flux's HelmRelease, as far as the steps look at it. */
export interface HelmRelease extends KubeObject {
  spec?: {
    suspend?: boolean;
    values?: Record<string, unknown>;
    upgrade?: Record<string, unknown>;
    [key: string]: unknown;
  };
  status?: {
    observedGeneration?: number;
    lastHandledReconcileAt?: string;
    history?: readonly object[];
    storageNamespace?: string;
    conditions?: {
      type: string;
      status: string;
      reason?: string;
      message?: string;
      observedGeneration?: number;
    }[];
  };
  /** Not of the API: this program adds it where `spec.valuesFrom` names other objects. */
  merged?: MergedValues;
}

/** What Flux gives Helm: the values of the objects in `spec.valuesFrom`, and those of the HelmRelease over them. */
export interface MergedValues {
  readonly values: Record<string, unknown>;
  /** Those of the objects alone. */
  readonly referred: Record<string, unknown>;
  /** Objects that were not read, with the reason: `ConfigMap/extra (missing)`. */
  readonly unread: readonly string[];
  /** Objects that hold one value, and the path at which Flux puts it: it may win over `spec.values`. */
  readonly placed: readonly { readonly by: string; readonly path: readonly (string | number)[] }[];
}

/** The values by which the chart is rendered. `spec.values` are those that stand in the HelmRelease itself. */
export function askedValues(release: HelmRelease): Record<string, unknown> {
  return release.merged?.values ?? release.spec?.values ?? {};
}

/** Marks what this program paused, so that `resume` resumes that and nothing else. */
export const PAUSED_ANNOTATION = "openbao-raft-migration/paused";
/** Keeps the HelmRelease's own `spec.upgrade` while remediation is off. */
export const UPGRADE_ANNOTATION = "openbao-raft-migration/original-upgrade";
/** There while this program itself lets Flux apply the HelmRelease once; a killed run leaves it. */
export const APPLYING_ANNOTATION = "openbao-raft-migration/applying";

/** True when the values ask for ha.raft; it wins over standalone in the chart. */
export function wantsRaft(release: HelmRelease): boolean {
  const ha = record(record(askedValues(release)["server"])["ha"]);
  return ha["enabled"] === true && record(ha["raft"])["enabled"] === true;
}

/** `server.ha.replicas` of the HelmRelease when it is a number. */
export function wantedReplicas(release: HelmRelease): number | undefined {
  const replicas = record(record(askedValues(release)["server"])["ha"])["replicas"];
  return typeof replicas === "number" ? replicas : undefined;
}

export function condition(release: HelmRelease | undefined, type: string) {
  return release?.status?.conditions?.find((c) => c.type === type);
}

/** Which release, and who delivers it. */
export interface ReleaseName {
  readonly namespace: string;
  /** The StatefulSet's name. Helm's own may be another: see `HelmName`. */
  readonly release: string;
  /** @default "flux" */
  readonly delivery?: Delivery;
  /** What of the HelmRelease is not as `release` and `namespace` say. @default nothing */
  readonly helmRelease?: Partial<HelmReleaseRef> | undefined;
}

/** Flux's HelmRelease that installs the server. */
export interface HelmReleaseRef {
  readonly namespace: string;
  readonly name: string;
  /** Name or alias of OpenBao's chart in the chart that the HelmRelease installs: its values stand below this key. */
  readonly dependency?: string | undefined;
}

/** The one place that says which HelmRelease is meant. */
export function helmReleaseOf({ namespace, release, helmRelease }: ReleaseName): HelmReleaseRef {
  return { namespace, name: release, ...helmRelease };
}
