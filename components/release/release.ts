import type { Delivery } from "../config/deliveryConfig.ts";
import type { Remedy } from "../config/remedy.ts";
import { enablesRaft } from "../chart/modes.ts";
import { valueIn, VALUES } from "../chart/values.ts";
import { record } from "../openbao/openBaoStatus.ts";

/**
 * The release that installs the server, as steps and checks see it. Each delivery builds it from its own
 * sources.
 */
export interface Release extends DesiredValues, PauseState {
  /** The name that messages use for the release. */
  readonly name: string;
  /** The chart that the release asks for. The version may be a range, and is empty if it is not known. */
  readonly chart: { readonly name: string; readonly version: string };
  /** True if Pulumi has written the layer of Helm values that selects Raft. This stays true after stage land. */
  readonly hasRaftLayer: boolean;
  readonly lastApply: LastApply;
  /**
   * Where Helm may have a record of the release. An absent field is the one of `helmReleaseOf`. Undefined if
   * the delivery never creates such a record.
   */
  readonly helmRecord?: { readonly namespace?: string | undefined; readonly name?: string | undefined };
}

/** The Helm values with which OpenBao's chart is to be rendered, without the key of any parent chart. */
export interface DesiredValues {
  /** The release's own values, which are those that this program changes. */
  readonly values: Record<string, unknown>;
  /** Present if the release also takes values from other objects. */
  readonly merged?: MergedValues | undefined;
}

/** The state of something that the migration pauses. */
export interface PauseState {
  /** True if it is paused, by this program or by anybody else. */
  readonly suspended: boolean;
  /** The annotations of the object on which this program records the pause. */
  readonly annotations: Readonly<Record<string, string>>;
}

/** The outcome of the last time that the chart was applied. */
export interface LastApply {
  /** "True", "False" or "Unknown", as in a Kubernetes condition. Undefined if nothing is reported yet. */
  readonly ready?: string | undefined;
  readonly reason?: string | undefined;
  /** Present if the last apply has not succeeded, and no controller will try it again. */
  readonly stuck?: { readonly found: string; readonly remedy: Remedy };
  /** True if the chart's objects were applied, even if the release is not reported as ready yet. */
  readonly hasAppliedObjects: boolean;
  /** A number that rises with each change of the release. */
  readonly generation?: number | undefined;
  /** The generation to which `ready` refers. */
  readonly observedGeneration?: number | undefined;
}

/**
 * The values that Helm gets if a release refers to other objects, as `spec.valuesFrom` of a HelmRelease does.
 * The release's own values override those of the objects.
 */
export interface MergedValues {
  readonly values: Record<string, unknown>;
  /** Only the values from the objects in `spec.valuesFrom`. */
  readonly referred: Record<string, unknown>;
  /** The objects that could not be read, each with the reason, such as `ConfigMap/extra (missing)`. */
  readonly unread: readonly string[];
  /**
   * The objects that provide a single value, each with the `targetPath` at which Flux sets it. Such a value
   * may override `spec.values`.
   */
  readonly placed: readonly { readonly by: string; readonly path: readonly (string | number)[] }[];
}

/**
 * Returns the effective values with which the chart is rendered: the release's own, merged with those from
 * other objects.
 */
export function effectiveValues(release: DesiredValues): Record<string, unknown> {
  return release.merged?.values ?? release.values;
}

/** The annotation that marks the objects that this program has paused, so that only those are resumed. */
export const PAUSED_ANNOTATION = "openbao-raft-migration/paused";
/**
 * The annotation that is set while this program temporarily resumes the HelmRelease, so that Flux applies it
 * once. A killed run leaves it behind.
 */
export const APPLYING_ANNOTATION = "openbao-raft-migration/applying";

/** Returns true if the Helm values enable Raft. In the chart, that takes precedence over standalone mode. */
export function wantsRaft(release: DesiredValues): boolean {
  return enablesRaft(effectiveValues(release));
}

/** Returns the replica count from the Helm values, or undefined if it is not a number. */
export function wantedReplicas(release: DesiredValues): number | undefined {
  const replicas = valueIn(effectiveValues(release), VALUES.replicas);
  return typeof replicas === "number" ? replicas : undefined;
}

/** Identifies the release and the way in which it is deployed. */
export interface ReleaseName {
  readonly namespace: string;
  /** The StatefulSet's name. The Helm release may have a different name: see `HelmName`. */
  readonly release: string;
  /** @default "flux" */
  readonly delivery?: Delivery;
  /**
   * Overrides for a HelmRelease whose name or namespace differs from `release` and `namespace`, or that
   * installs OpenBao as a subchart. @default none
   */
  readonly helmRelease?: Partial<HelmReleaseRef> | undefined;
}

/** Flux's HelmRelease that installs the server. */
export interface HelmReleaseRef {
  readonly namespace: string;
  readonly name: string;
  /**
   * If OpenBao's chart is a subchart of the installed chart, its name or alias. Its values are nested below
   * this key.
   */
  readonly dependency?: string | undefined;
}

/**
 * Returns the namespace and name of the HelmRelease. They default to the server's namespace and the
 * StatefulSet's name.
 */
export function helmReleaseOf({ namespace, release, helmRelease }: ReleaseName): HelmReleaseRef {
  return { namespace, name: release, ...helmRelease };
}

/**
 * Converts values for OpenBao's chart, or a patch of them, into values for the installed chart. If OpenBao's
 * chart is a subchart, they are nested below its key.
 */
export function ownValues<T>(name: ReleaseName, values: T): object {
  const { dependency } = helmReleaseOf(name);
  return dependency === undefined ? (values as object) : { [dependency]: values };
}

/** Returns the values for OpenBao's chart among those for the installed chart. This reverses `ownValues`. */
export function chartValues(
  name: ReleaseName,
  values: Readonly<Record<string, unknown>>,
): Record<string, unknown> {
  const { dependency } = helmReleaseOf(name);
  return dependency === undefined ? values : record(values[dependency]);
}
