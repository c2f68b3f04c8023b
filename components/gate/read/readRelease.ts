import { describeConflict, fieldConflicts, isFromGit, takenFrom } from "../../release/flux/fieldConflicts";
import { installedName, type InstalledName, installedBy } from "../../release/flux/installedName";
import { hasValuesRecord } from "../../release/values/originalValues";
import { effectiveValues, type Release } from "../../release/release";
import { referenceName } from "../../release/flux/valuesFrom";
import { OWNED_VALUES } from "../../openbao/config/targetValues";
import { clean } from "../../cluster/text";
import { at, booleanAt, labelsAt, listAt, nameOf, numberAt, textAt } from "../../cluster/fields";
import { type HelmRelease, helmReleaseIn } from "../../release/flux/helmRelease";
import { isMarked } from "../../release/pause/pauseRecord";
import { serviceValuesIn } from "../../release/values/serviceValues";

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

/** The Flux Kustomization that applies an object. */
export interface OwnerView {
  readonly namespace: string;
  readonly name: string;
}

/**
 * The facts that the gate needs about the release. Other Helm values are not kept, because they can
 * contain a secret.
 */
export interface ReleaseView {
  readonly suspended: boolean;
  /** True if this program has suspended the release and has not resumed it yet. */
  readonly pausedByUs: boolean;
  /**
   * True if the Kustomization that applies the HelmRelease sets `spec.suspend: false`, which would resume the
   * release after this program has suspended it.
   */
  readonly resumedByGit: boolean;
  /** True if the Helm values from before the cutover are saved in an annotation of the HelmRelease. */
  readonly keepsOriginalValues: boolean;
  readonly generation?: number;
  readonly observedGeneration?: number;
  /** Status of the condition Ready; absent before the first reconciliation. */
  readonly ready?: string;
  readonly readyReason: string;
  readonly mode: "standalone" | "raft" | "ha-without-raft" | "dev" | "off";
  readonly haReplicas: ScalarView;
  readonly imageTag: ScalarView;
  readonly readinessPath?: string;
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
  /**
   * The objects that the HelmRelease's spec.valuesFrom refers to, each in a form such as `ConfigMap/extra`.
   */
  readonly valuesFrom: readonly string[];
  /** The objects of spec.valuesFrom that could not be read, each with the reason. */
  readonly unread: readonly string[];
  /** The Helm values from spec.valuesFrom that the migration changes, such as `server.standalone`. */
  readonly referred: readonly string[];
  /**
   * The Helm values that this program writes, but that an entry of spec.valuesFrom overrides through its
   * targetPath.
   */
  readonly overridden: readonly string[];
  readonly upgradeRetries?: number;
  readonly upgradeStrategy?: string;
  readonly installRetries?: number;
  /**
   * True if spec.upgrade.preserveValues is set. Helm then merges new values into the previous ones, so no
   * value is ever removed.
   */
  readonly preservesValues: boolean;
  readonly chart: string;
  /** True if the HelmRelease selects its chart with spec.chartRef. */
  readonly byChartRef: boolean;
  /** The requested chart version or version range. Empty if spec.chartRef selects the chart. */
  readonly chartVersion: string;
  /** Name of the chart that was installed last. */
  readonly runningName?: string;
  /**
   * The top-level key under which the server's values are nested, if the chart has OpenBao as a dependency.
   */
  readonly valuesBelow?: string;
  /** The version of the chart that was installed last. Absent if the HelmRelease does not record it. */
  readonly runningChart?: string;
  /** The name and namespace under which the HelmRelease installs the server. */
  readonly installed: InstalledName;
  readonly owner?: OwnerView;
  /**
   * The field managers that are expected to own Helm values which this program will overwrite, each with the
   * values concerned.
   */
  readonly takenFrom: readonly { readonly manager: string; readonly values: readonly string[] }[];
  /**
   * Descriptions of unexpected field managers of the fields that this program writes, each with the field,
   * the manager and the time.
   */
  readonly fieldConflicts: readonly string[];
}

/** @param namespace the server's namespace */
export function releaseView(release: Release, namespace: string): ReleaseView {
  const values = effectiveValues(release);
  const server = at(values, "server");
  const helmRelease = helmReleaseIn(release);
  const { generation, observedGeneration, ready, reason } = release.lastApply;
  return {
    suspended: release.suspended,
    pausedByUs: isMarked(release),
    keepsOriginalValues: hasValuesRecord(release),
    generation,
    observedGeneration,
    ready: ready && clean(ready),
    readyReason: clean(reason ?? ""),
    mode: modeOf(server),
    haReplicas: scalar(at(server, "ha", "replicas")),
    imageTag: scalar(at(server, "image", "tag")),
    readinessPath: textAt(server, "readinessProbe", "path"),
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
    ...referredView(release),
    chart: release.chart.name,
    chartVersion: release.chart.version,
    valuesBelow: valuesBelow(values),
    installed: helmRelease
      ? installedName(helmRelease)
      : installedBy(release.name, namespace, release.values),
    ...helmReleaseView(helmRelease ?? {}),
  };
}

/** Returns the facts that only a HelmRelease has. For an empty object, each has its default. */
function helmReleaseView(object: HelmRelease) {
  const { spec } = object;
  return {
    resumedByGit: spec?.suspend === false && isFromGit(object, ["spec", "suspend"]),
    valuesFrom: listAt(spec, "valuesFrom").map(referenceName),
    upgradeRetries: numberAt(spec, "upgrade", "remediation", "retries"),
    upgradeStrategy: textAt(spec, "upgrade", "remediation", "strategy"),
    installRetries: numberAt(spec, "install", "remediation", "retries"),
    preservesValues: booleanAt(spec, "upgrade", "preserveValues") === true,
    byChartRef: at(spec, "chartRef") !== undefined,
    runningChart: textAt(runningChart(object), "chartVersion"),
    runningName: textAt(runningChart(object), "chartName"),
    owner: ownerOf(object),
    takenFrom: [...takenFrom(object)].map(([manager, values]) => ({ manager, values })),
    fieldConflicts: fieldConflicts(object).map(describeConflict),
  } satisfies Partial<ReleaseView>;
}

function referredView({ merged }: Release): Pick<ReleaseView, "unread" | "referred" | "overridden"> {
  if (merged === undefined) return { unread: [], referred: [], overridden: [] };
  const modes = ["standalone", "ha"].filter((key) => at(merged.referred, "server", key) !== undefined);
  const isWritten = (path: readonly (string | number)[]) =>
    OWNED_VALUES.some((own) => own.every((key, depth) => depth >= path.length || path[depth] === key));
  return {
    unread: merged.unread,
    referred: modes.map((key) => `server.${key}`),
    overridden: merged.placed
      .filter(({ path }) => isWritten(path))
      .map(({ by, path }) => clean(`${by} at ${path.join(".")}`)),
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
 * Returns the newest deployed entry of the HelmRelease's history, or else its newest entry. After a failed
 * upgrade, an earlier revision is still the one that runs.
 */
function runningChart(object: unknown): unknown {
  const history = listAt(object, "status", "history");
  return history.find((one) => textAt(one, "status") === "deployed") ?? history[0];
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

export function ownerOf(object: unknown): OwnerView | undefined {
  const labels = labelsAt(object, "metadata", "labels");
  const name = labels["kustomize.toolkit.fluxcd.io/name"];
  const namespace = labels["kustomize.toolkit.fluxcd.io/namespace"];
  return name === undefined || namespace === undefined ? undefined : { namespace, name };
}

/**
 * An object that writes to the cluster, such as a Kustomization or an ExternalSecret, and whether it is
 * suspended.
 */
export interface WriterView {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  readonly suspended: boolean;
  readonly detail: string;
}

export function writerView(kind: string, object: unknown): WriterView {
  return {
    kind,
    namespace: textAt(object, "metadata", "namespace") ?? "",
    name: nameOf(object),
    suspended: booleanAt(object, "spec", "suspend") === true,
    detail: textAt(object, "spec", "schedule") ?? textAt(object, "spec", "refreshInterval") ?? "",
  };
}

/** A Kustomization or ResourceSet that applies the HelmRelease, directly or through others. */
export interface OwnerInChain extends WriterView {
  /** True if step pause suspends it. The others keep running, and are told to leave the paused ones alone. */
  readonly willPause: boolean;
  readonly pausedByUs?: boolean;
}
