import type { KubeReader } from "../cluster/kubeClient.ts";
import type { KubePermission } from "../cluster/permission.ts";
import { setConfig } from "../config/commands.ts";
import type { Remedy, RemedyPart } from "../config/remedy.ts";
import type { ReleaseName, Release } from "./release.ts";
import type { DeliveryAdvice } from "./deliveryAdvice.ts";
import type { HelmPlace } from "./record/helmName.ts";
import type { Obstacle } from "../run/step.ts";
import type { KubeObject } from "../cluster/kubeObject.ts";
import type { PlannedWrite } from "../cluster/dryRun.ts";
import { clean } from "../text/text.ts";
import type { ChartId } from "../sources/sourceKind.ts";

/**
 * The properties and read-only queries of a delivery, which is the way in which the chart is deployed (Flux,
 * Helm, Argo CD or an external tool). They need no running step. The operations that change the release are in
 * `Delivery`.
 */
export interface DeliveryFacts {
  /** The name that messages use for the tool that applies the chart, such as "Flux". */
  readonly who: string;
  /** The name under which `init` reports that it has found this delivery, such as "Helm". */
  readonly title: string;
  /** The name that messages use for the release, such as "HelmRelease". */
  readonly kind: string;
  /** The sentence with which a remedy tells the user to apply changed Helm values. */
  readonly applyValues: string;
  /**
   * The text that a rehearsal's evidence adds to the migration method to name the delivery. A rehearsal with one
   * delivery proves nothing about another.
   */
  readonly rehearsedAs: string;
  readonly advice: DeliveryAdvice;
  /**
   * True if `Release.values` are the values that the user has configured, and Helm's release record shows
   * whether they were applied. Otherwise they are reconstructed from the live objects, and contain only the
   * storage mode.
   */
  readonly readsValues: boolean;
  /** Returns the Helm release that this program upgrades itself. Absent if something else renders the chart. */
  readonly upgradedRelease?: (name: ReleaseName) => HelmPlace;
  /**
   * True if the chart is applied by a tool that this program does not control. The user gives that tool the
   * new values while the server is still running.
   */
  readonly userAppliesValues: boolean;
  /**
   * Returns the object that Pulumi patches with each layer of Helm values. Absent if the layers are stored as
   * ConfigMaps instead.
   */
  readonly patched?: (name: ReleaseName) => PatchedObject;
  /** The Kubernetes permissions that the stages need to read and change the release. */
  readonly permissions: readonly KubePermission[];
  /** The additional permissions that the preflight checks use. */
  readonly reads: readonly KubePermission[];
  /** Permissions that the Role grants because many releases need them. Only `extraPermissions` requires them. */
  readonly usualPermissions?: readonly KubePermission[];
  /** Returns the permissions that depend on the objects in the cluster. */
  extraPermissions?(kube: KubeReader, name: ReleaseName): Promise<KubePermission[]>;
  /**
   * Returns the write with which step pause changes the release, for a dry run, and a function that describes
   * what is wrong with the object that the API server would store.
   */
  pauseWrite?(name: ReleaseName): PlannedWrite & { faultOf(stored: KubeObject): string | undefined };
  /** Parts of the pull request's text, in Markdown. */
  readonly pullRequest: {
    readonly why: readonly string[];
    /** @param branch the name of the branch, in Markdown */
    readonly merge: (branch: string) => readonly string[];
  };

  /** Returns the API path of the object that has the pause annotations. */
  path(name: ReleaseName): string;
  /** Reads the release with its desired Helm values. Returns undefined if the release does not exist. */
  find(kube: KubeReader, name: ReleaseName): Promise<Release | undefined>;
  /**
   * Reads the release with its desired Helm values.
   * @throws KubeError if the release does not exist.
   */
  read(kube: KubeReader, name: ReleaseName): Promise<Release>;
  /**
   * Reports a change that somebody else has made to the release although it is still paused (hazard F53). It
   * is called every few seconds while a step relies on the pause, and before each irreversible action.
   */
  whyPauseIsBroken?(kube: KubeReader, name: ReleaseName, release: Release): Promise<Obstacle | undefined>;
  /**
   * Returns true if the watched object at `path` suggests that the pause is broken, so that it is checked at
   * once. If this method is absent, only the deletion of that object does.
   */
  suggestsBrokenPause?(name: ReleaseName, object: KubeObject): boolean;
  /**
   * Returns the chart with which the release would be applied now. It is "unchanged" if that is certain to be the chart
   * from before the pause, and undefined if it is not known.
   */
  nextChart(
    kube: KubeReader,
    name: ReleaseName,
    release: Release,
  ): Promise<ChartId | "unchanged" | undefined>;
  /** Returns false if a killed run left an upgrade unfinished, so that it must be repeated. */
  isApplied(release: Release): boolean;
  /**
   * Checks whether this delivery is the one that really deploys the chart in the cluster.
   * @param hasBegun true if a migration is under way, which must finish with the delivery that it began with
   */
  fits(seen: DetectedDelivery, name: ReleaseName, hasBegun?: boolean): Fit;
  /** Returns instructions for the user to apply the Helm values once more. */
  reapply(name: ReleaseName): Remedy;
}

export interface PatchedObject {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly namespace: string };
  /** Builds the object's `spec` from these values for OpenBao's chart. */
  spec<T>(values: T): object;
}

/** What the cluster shows about the tool that deploys the chart, regardless of the config. */
export interface DetectedDelivery {
  /** The Flux HelmRelease that deploys the chart, as namespace/name. Undefined if none was found. */
  readonly flux?: string;
  /**
   * The newest revision and its status, from Helm's release record. Undefined if the record was not read or
   * does not exist.
   */
  readonly helm?: string;
  /** The namespace in which Helm keeps the release, if that is not the server's. */
  readonly helmNamespace?: string;
  /** The subcharts of that release, if it has any. This program cannot upgrade it then. */
  readonly subcharts?: readonly string[];
  /** A description of any other tool that deploys the chart, such as Argo CD. */
  readonly tool?: string;
  /** A description of the Argo CD Application that renders the chart with Helm, if there is one. */
  readonly application?: string;
  /** The reason why there is no such Application. Undefined if the Applications could not be listed. */
  readonly noApplication?: string;
}

export interface Fit {
  /** True if the configured delivery matches the cluster. Undefined if that cannot be determined. */
  readonly fits: boolean | undefined;
  /** A description of what was found in the cluster. */
  readonly found: string;
  readonly remedy?: Remedy;
}

export const UPGRADE_YOURSELF: readonly RemedyPart[] = [
  "Set the delivery to external. The program then shows the values, and you pass them to your own Helm upgrade:",
  setConfig({ delivery: "external" }),
];

/** Returns the result for a config that should use delivery external, because Helm's record lacks the subcharts. */
export function blockedBySubcharts(names: readonly string[]): Fit {
  const found = `the chart has subcharts (${clean(names.join(", "))}), which Helm does not record, so this program cannot upgrade the release`;
  return { fits: false, found, remedy: UPGRADE_YOURSELF };
}

/** Returns the result for a config that should use delivery argocd or external, because `tool` deploys the chart. */
export function appliedBy({ tool, application }: DetectedDelivery): Fit {
  if (application !== undefined)
    return {
      fits: false,
      found: `${application} applies the chart`,
      remedy: ["Set the delivery to argocd:", setConfig({ delivery: "argocd" })],
    };
  return {
    fits: false,
    found: `${tool} applies the chart`,
    remedy: [
      "Set the delivery to external. The program then shows the values, and you give them to that tool:",
      setConfig({ delivery: "external" }),
    ],
  };
}

/**
 * Returns the result for a config that should use delivery flux, because Flux deploys the chart.
 * @param helmRelease the HelmRelease as namespace/name
 */
export function appliedByFlux(helmRelease: string): Fit {
  return {
    fits: false,
    found: `HelmRelease ${helmRelease} installs the server`,
    remedy: ["Set the delivery to flux:", setConfig({ delivery: "flux" })],
  };
}
