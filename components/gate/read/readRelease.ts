import { conflictWords, fieldConflicts, isFromGit, takenFrom } from "../../release/flux/fieldConflicts";
import { installedName, type InstalledName } from "../../release/flux/installedName";
import { VALUES_ANNOTATION } from "../../release/values/originalValues";
import { askedValues, PAUSED_ANNOTATION, type HelmRelease } from "../../release/helmRelease";
import { referenceName } from "../../release/flux/valuesFrom";
import { OWNED_VALUES } from "../../openbao/config/targetValues";
import { clean } from "../../cluster/text";
import { at, booleanAt, labelsAt, listAt, nameOf, numberAt, textAt } from "../../cluster/fields";

/** A value as it stands in YAML: its type matters, since the chart renders 3 for a replica count that is no number. */
export interface ScalarView {
  readonly kind: "absent" | "number" | "text" | "other";
  readonly shown: string;
  readonly number?: number;
  /** The text itself, cut to 200 characters. */
  readonly text?: string;
}

/** The Flux Kustomization that applies an object. */
export interface OwnerView {
  readonly namespace: string;
  readonly name: string;
}

/** What the gate needs of a Flux HelmRelease; values beyond these are not kept, since they can hold a secret. */
export interface ReleaseView {
  readonly suspended: boolean;
  /** True when this program paused it, and has not resumed it yet. */
  readonly pausedByUs: boolean;
  /** True when the Kustomization that applies it writes `spec.suspend: false`, too. */
  readonly resumedByGit: boolean;
  /** True when the values of before the cutover are recorded on it. */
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
  /** The chart makes no PodDisruptionBudget. */
  readonly pdbOff: boolean;
  /** The Services that the chart makes for a server with high availability, and not for one alone. */
  readonly addedServices: {
    readonly count: number;
    readonly type: string;
    readonly clusterIp: boolean;
    /** The one of the leader is made, and the server may label its pod for it. */
    readonly active: boolean;
  };
  /** Objects of spec.valuesFrom, as `ConfigMap/extra`. */
  readonly valuesFrom: readonly string[];
  /** Those of them that were not read, with the reason. */
  readonly unread: readonly string[];
  /** Values of theirs that the move changes, as `server.standalone`. */
  readonly referred: readonly string[];
  /** Values that this program writes, and that one of them puts over spec.values by its targetPath. */
  readonly overridden: readonly string[];
  readonly upgradeRetries?: number;
  readonly upgradeStrategy?: string;
  readonly installRetries?: number;
  /** Helm merges new values over those of before, and none goes away. */
  readonly preservesValues: boolean;
  readonly chart: string;
  /** True when spec.chartRef names an object that has the chart. */
  readonly byChartRef: boolean;
  /** As it is asked for: a version, a range, or empty where a chartRef says it. */
  readonly chartVersion: string;
  /** Name of the chart that was installed last. */
  readonly runningName?: string;
  /** The key below which the values of a server stand, where the chart has OpenBao as a dependency. */
  readonly valuesBelow?: string;
  /** Of the chart that was installed last; absent when the HelmRelease does not say it. */
  readonly runningChart?: string;
  /** Where it puts the server. */
  readonly installed: InstalledName;
  readonly owner?: OwnerView;
  /** Expected owners of the values that this program writes: manager, and the values. */
  readonly takenFrom: readonly { readonly manager: string; readonly values: readonly string[] }[];
  /** Owners of written fields that are not expected: field, manager and time, in words. */
  readonly fieldConflicts: readonly string[];
}

export function releaseView(object: unknown): ReleaseView {
  const values = askedValues(object as HelmRelease);
  const server = at(values, "server");
  const spec = at(object, "spec");
  const ready = listAt(object, "status", "conditions").find((one) => textAt(one, "type") === "Ready");
  return {
    suspended: booleanAt(spec, "suspend") === true,
    pausedByUs: labelsAt(object, "metadata", "annotations")[PAUSED_ANNOTATION] !== undefined,
    resumedByGit:
      booleanAt(spec, "suspend") === false && isFromGit(object as HelmRelease, ["spec", "suspend"]),
    keepsOriginalValues: labelsAt(object, "metadata", "annotations")[VALUES_ANNOTATION] !== undefined,
    generation: numberAt(object, "metadata", "generation"),
    observedGeneration: numberAt(object, "status", "observedGeneration"),
    ready: textAt(ready, "status"),
    readyReason: textAt(ready, "reason") ?? "",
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
    // As the chart compares it; true is its default.
    pdbOff: !["undefined", "true"].includes(String(at(server, "ha", "disruptionBudget", "enabled"))),
    addedServices: addedServices(server),
    valuesFrom: listAt(spec, "valuesFrom").map(referenceName),
    ...referredView(object as HelmRelease),
    upgradeRetries: numberAt(spec, "upgrade", "remediation", "retries"),
    upgradeStrategy: textAt(spec, "upgrade", "remediation", "strategy"),
    installRetries: numberAt(spec, "install", "remediation", "retries"),
    preservesValues: booleanAt(spec, "upgrade", "preserveValues") === true,
    chart: textAt(spec, "chart", "spec", "chart") ?? textAt(spec, "chartRef", "name") ?? "",
    byChartRef: at(spec, "chartRef") !== undefined,
    chartVersion: textAt(spec, "chart", "spec", "version") ?? "",
    runningChart: textAt(runningChart(object), "chartVersion"),
    runningName: textAt(runningChart(object), "chartName"),
    valuesBelow: valuesBelow(values),
    installed: installedName(object),
    owner: ownerOf(object),
    takenFrom: [...takenFrom(object as HelmRelease)].map(([manager, values]) => ({ manager, values })),
    fieldConflicts: fieldConflicts(object as HelmRelease, ownerOf(object) !== undefined).map(conflictWords),
  };
}

function referredView({ merged }: HelmRelease): Pick<ReleaseView, "unread" | "referred" | "overridden"> {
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

/** Each of them is on unless it is switched off, as the chart has it. */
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

/** Newest first; a failed upgrade is not what runs, where an earlier revision still does. */
function runningChart(object: unknown): unknown {
  const history = listAt(object, "status", "history");
  return history.find((one) => textAt(one, "status") === "deployed") ?? history[0];
}

/** A chart hands the values below a dependency's name to that dependency, and the official chart has no such key itself. */
function valuesBelow(values: unknown): string | undefined {
  if (at(values, "server") !== undefined || typeof values !== "object" || values === null) return undefined;
  const found = Object.keys(values).find((key) => typeof at(values, key, "server") === "object");
  return found === undefined ? undefined : clean(found);
}

/** The chart's own order: dev wins over ha, ha over standalone, and standalone is on unless switched off. */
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

/** A Flux object that can write into the cluster: what it is, where it is, and whether it is paused. */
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
