import { hasValuesRecord } from "../../release/values/originalValues";
import { effectiveValues, type LastApply, type Release } from "../../release/release";
import { clean } from "../../text/text";
import { at, booleanAt, textAt } from "../../cluster/fields";
import { isMarked } from "../../release/pause/pauseRecord";
import { serviceValuesIn } from "../../release/values/serviceValues";
import { helmReleaseView, type HelmReleaseView } from "../deliveries/flux/helmReleaseView";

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
  readonly mode: "standalone" | "raft" | "ha-without-raft" | "dev" | "off";
  readonly haReplicas: ScalarView;
  readonly imageTag: ScalarView;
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
    /**
     * True if the chart creates the Service for the active node, and the server may label its own pod for
     * that Service.
     */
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
  const server = at(values, "server");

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
    mode: modeOf(server),
    haReplicas: scalar(at(server, "ha", "replicas")),
    imageTag: scalar(at(server, "image", "tag")),
    podManagementPolicy: textAt(server, "podManagementPolicy"),
    dataSize: textAt(server, "dataStorage", "size"),
    dataClass: textAt(server, "dataStorage", "storageClass"),
    auditSize: textAt(server, "auditStorage", "size"),
    auditClass: textAt(server, "auditStorage", "storageClass"),
    pdbMaxUnavailable: scalar(at(server, "ha", "disruptionBudget", "maxUnavailable")),
    // The chart compares this value as text, and its default is true.
    pdbOff: !["undefined", "true"].includes(String(at(server, "ha", "disruptionBudget", "enabled"))),
    serviceValues: serviceValuesIn(values),
    addedServices: addedServices(server),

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
function addedServices(server: unknown): ReleaseView["addedServices"] {
  const service = at(server, "service");
  const isOn = (...path: string[]) => booleanAt(service, ...path) !== false;
  const each = ["active", "standby"].filter((name) => isOn("enabled") && isOn(name, "enabled"));
  return {
    count: each.length,
    type: textAt(service, "type") ?? "ClusterIP",
    active:
      each.includes("active") && booleanAt(server, "serviceAccount", "serviceDiscovery", "enabled") !== false,
    clusterIp: (textAt(service, "clusterIP") ?? "") !== "",
  };
}

/**
 * Returns the top-level key that contains the `server` values. An umbrella chart nests a dependency's values
 * under the dependency's name, whereas the official chart has `server` at the top.
 */
function valuesBelow(values: unknown): string | undefined {
  if (at(values, "server") !== undefined || typeof values !== "object" || values === null) return undefined;
  const found = Object.keys(values).find((key) => typeof at(values, key, "server") === "object");
  return found === undefined ? undefined : clean(found);
}

/**
 * Returns the server's mode with the chart's own precedence: dev overrides ha, ha overrides standalone, and
 * standalone is enabled by default.
 */
function modeOf(server: unknown): ReleaseView["mode"] {
  if (at(server, "dev", "enabled") === true) return "dev";
  if (at(server, "ha", "enabled") === true) {
    return at(server, "ha", "raft", "enabled") === true ? "raft" : "ha-without-raft";
  }
  const standalone = at(server, "standalone", "enabled");
  return standalone === false || standalone === "false" ? "off" : "standalone";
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
