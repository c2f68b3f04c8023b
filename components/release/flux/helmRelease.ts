import { OUR_MANAGERS } from "../../cluster/fieldOwners.ts";
import { textAt } from "../../cluster/fields.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import type { MergedValues, Release } from "../release.ts";
import { requestedChart } from "./fluxChart.ts";

/** The fields of a Flux HelmRelease that the steps use. */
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
  /**
   * The effective values. This field is not part of Flux's API: this program adds it if `spec.valuesFrom`
   * refers to other objects.
   */
  merged?: MergedValues;
}

/** A release that a HelmRelease declares. */
export interface FluxRelease extends Release {
  readonly helmRelease: HelmRelease;
}

/**
 * The annotation that stores the HelmRelease's original `spec.upgrade` while Flux's remediation is disabled.
 */
export const UPGRADE_ANNOTATION = "openbao-raft-migration/original-upgrade";

export function condition(release: HelmRelease | undefined, type: string) {
  return release?.status?.conditions?.find((c) => c.type === type);
}

export function fluxRelease(helmRelease: HelmRelease): FluxRelease {
  const { metadata, spec, status, merged } = helmRelease;
  const ready = condition(helmRelease, "Ready");
  return {
    name: metadata?.name ?? "",
    values: spec?.values ?? {},
    merged,
    chart: requestedChart(helmRelease),
    suspended: spec?.suspend === true,
    annotations: metadata?.annotations ?? {},
    hasRaftLayer: metadata?.managedFields?.some(({ manager }) => manager === OUR_MANAGERS.values) ?? false,
    lastApply: {
      ready: ready?.status,
      reason: ready?.reason,
      // Flux may have been paused before it reported the release as Ready, so the condition Released also
      // counts.
      hasAppliedObjects: ready?.status === "True" || condition(helmRelease, "Released")?.status === "True",
      generation: metadata?.generation,
      observedGeneration: status?.observedGeneration,
    },
    helmRecord: { namespace: status?.storageNamespace, name: textAt(status?.history?.[0], "name") },
    helmRelease,
  };
}

/** Returns the HelmRelease that declares the release, or undefined if Flux does not deliver the release. */
export function helmReleaseIn(release: Release | undefined): HelmRelease | undefined {
  return (release as Partial<FluxRelease> | undefined)?.helmRelease;
}

/** Like `helmReleaseIn`, for code that runs only with delivery flux. */
export function requireHelmRelease(release: Release): HelmRelease {
  const helmRelease = helmReleaseIn(release);
  if (helmRelease === undefined) throw new Error("the release has no HelmRelease; this is a bug");
  return helmRelease;
}
