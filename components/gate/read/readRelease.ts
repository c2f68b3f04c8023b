import { hasValuesRecord } from "../../release/values/originalValues.ts";
import { effectiveValues, type LastApply, type Release } from "../../release/release.ts";
import { clean } from "../../text/text.ts";
import { at, textAt } from "../../cluster/fields.ts";
import { isMarked } from "../../release/pause/pauseRecord.ts";
import { serviceValuesIn } from "../../release/values/serviceValues.ts";
import { helmReleaseView, type HelmReleaseView } from "../deliveries/flux/helmReleaseView.ts";
import { modeOf, type ChartMode } from "../../chart/modes.ts";
import { valueIn, VALUES } from "../../chart/values.ts";
import { standaloneConfig } from "../../openbao/config/targetValues.ts";

/**
 * A Helm value together with its YAML type. The type matters, because the chart renders 3 replicas if the
 * replica count is not a number.
 */
export interface ScalarView {
  readonly kind: "absent" | "number" | "text" | "other";
  readonly shown: string;
  readonly number?: number;
  /** The value itself if it is a string, cut to 200 characters. */
  readonly text?: string;
}

/**
 * The facts that the gate needs about the release. Other Helm values are not kept, because they can
 * contain a secret.
 */
export interface ReleaseView extends HelmReleaseView {
  readonly suspended: boolean;
  /** True if this program has suspended the release and has not resumed it yet. */
  readonly pausedByUs: boolean;
  /** True if the Helm values from before the cutover are saved in an annotation of the HelmRelease. */
  readonly keepsOriginalValues: boolean;
  readonly generation?: number;
  readonly observedGeneration?: number;
  /** Status of the condition Ready; absent before the first reconciliation. */
  readonly ready?: string;
  readonly readyReason: string;
  readonly stuck?: LastApply["stuck"];
  readonly mode: ChartMode;
  readonly haReplicas: ScalarView;
  readonly imageTag: ScalarView;
  /** True if the Helm values have a server config for the mode standalone. */
  readonly hasStandaloneConfig: boolean;
  readonly podManagementPolicy?: string;
  readonly dataSize?: string;
  readonly dataClass?: string;
  readonly auditSize?: string;
  readonly auditClass?: string;
  readonly pdbMaxUnavailable: ScalarView;
  /** True if the Helm values disable the chart's PodDisruptionBudget. */
  readonly pdbOff: boolean;
  /** The Helm values `publishNotReadyAddresses` that are set. */
  readonly serviceValues: readonly string[];
  /** The Services that the chart creates in HA mode but not in standalone mode. */
  readonly addedServices: {
    readonly count: number;
    readonly type: string;
    readonly clusterIp: boolean;
    /** True if the server may label its own pod, which the Service for the active node selects. */
    readonly labelsLeader: boolean;
    /** True if the chart creates that Service. */
    readonly active: boolean;
  };
  readonly chart: string;
  /** The requested chart version or version range. Empty if spec.chartRef selects the chart. */
  readonly chartVersion: string;
  /**
   * The top-level key under which the server's values are nested, if the chart has OpenBao as a dependency.
   */
  readonly valuesBelow?: string;
}

/** @param namespace the server's namespace */
export function releaseView(release: Release, namespace: string): ReleaseView {
  const values = effectiveValues(release);
  const { generation, observedGeneration, ready, reason, stuck } = release.lastApply;
  return {
    suspended: release.suspended,
    pausedByUs: isMarked(release),
    keepsOriginalValues: hasValuesRecord(release),
    generation,
    observedGeneration,
    ready: ready && clean(ready),
    readyReason: clean(reason ?? ""),
    ...(stuck && { stuck }),
    mode: modeOf(values),
    haReplicas: scalar(valueIn(values, VALUES.replicas)),
    imageTag: scalar(valueIn(values, VALUES.imageTag)),
    hasStandaloneConfig: standaloneConfig(values) !== undefined,
    podManagementPolicy: textAt(valueIn(values, VALUES.podManagementPolicy)),
    dataSize: textAt(valueIn(values, VALUES.dataStorage), "size"),
    dataClass: textAt(valueIn(values, VALUES.dataStorage), "storageClass"),
    auditSize: textAt(valueIn(values, VALUES.auditStorage), "size"),
    auditClass: textAt(valueIn(values, VALUES.auditStorage), "storageClass"),
    pdbMaxUnavailable: scalar(valueIn(values, VALUES.budgetMaxUnavailable)),
    // The chart compares this value as text, and its default is true.
    pdbOff: !["undefined", "true"].includes(String(valueIn(values, VALUES.budgetEnabled))),
    serviceValues: serviceValuesIn(values),
    addedServices: addedServices(values),

    chart: release.chart.name,
    chartVersion: release.chart.version,
    valuesBelow: valuesBelow(values),
    ...helmReleaseView(release, namespace),
  };
}

/**
 * Describes the active and standby Services. As in the chart, each Service is enabled unless the values
 * disable it.
 */
function addedServices(values: unknown): ReleaseView["addedServices"] {
  const isOn = (name: string): boolean => valueIn(values, name) !== false;
  const hasService = (name: string): boolean => isOn(VALUES.serviceEnabled) && isOn(name);
  return {
    count: [VALUES.activeServiceEnabled, VALUES.standbyServiceEnabled].filter(hasService).length,
    type: textAt(valueIn(values, VALUES.serviceType)) ?? "ClusterIP",
    active: hasService(VALUES.activeServiceEnabled),
    labelsLeader: isOn(VALUES.serviceDiscoveryEnabled),
    clusterIp: (textAt(valueIn(values, VALUES.serviceClusterIp)) ?? "") !== "",
  };
}

/**
 * Returns the top-level key that contains the `server` values. An umbrella chart nests a dependency's values
 * under the dependency's name, whereas the official chart has `server` at the top.
 */
function valuesBelow(values: unknown): string | undefined {
  if (at(values, VALUES.server) !== undefined || typeof values !== "object" || values === null)
    return undefined;
  const found = Object.keys(values).find((key) => typeof at(values, key, VALUES.server) === "object");
  return found === undefined ? undefined : clean(found);
}

function scalar(value: unknown): ScalarView {
  if (value === undefined || value === null) return { kind: "absent", shown: "nothing" };
  if (typeof value === "number") return { kind: "number", shown: String(value), number: value };
  if (typeof value === "string") {
    const text = value.slice(0, 200);
    return { kind: "text", shown: JSON.stringify(text), text };
  }
  return { kind: "other", shown: Array.isArray(value) ? "a list" : `a ${typeof value}` };
}
