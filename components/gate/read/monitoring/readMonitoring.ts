// Reads the objects of the Prometheus Operator that concern OpenBao: the monitors that scrape it, and the Prometheus
// instances that could load this program's alerts.
import { configMapName } from "../../../chart/objects.ts";
import { alertRuleName } from "../../../cluster/alertRuleName.ts";
import { hasOurLabels } from "../../../cluster/fieldOwners.ts";
import { at, nameOf, textAt } from "../../../cluster/fields.ts";
import { itemsOf, KubeError, type KubeReader } from "../../../cluster/kubeClient.ts";
import type { KubeObject } from "../../../cluster/kubeObject.ts";
import { statefulSetsPath } from "../../../cluster/paths.ts";
import { hasFurtherConfig } from "../../../openbao/config/configFiles.ts";
import { ServerConfigError } from "../../../openbao/config/hclTokens.ts";
import { metricsSettings, type MetricsSettings } from "../../../openbao/config/telemetry.ts";
import { renderedConfig, renderedStorage } from "../../../release/liveRelease.ts";
import { clean } from "../../../text/text.ts";
import type { Observed } from "../observed.ts";
import type { Reader } from "../reader.ts";
import { monitorView, type MonitorView } from "./monitorView.ts";

const API = "/apis/monitoring.coreos.com/v1";

export interface MonitoringView {
  /** The ServiceMonitors and PodMonitors that scrape OpenBao. */
  readonly monitors: readonly MonitorView[];
  /** True if the server's pods have the annotation by which a Prometheus without the Operator commonly finds them. */
  readonly hasScrapeAnnotation: boolean;
  /** Absent if the config cannot be parsed, or if the server reads further config files, which may override it. */
  readonly metrics?: MetricsSettings | undefined;
}

/** Which PrometheusRules a Prometheus of the Operator loads. */
export interface RuleSelection {
  readonly name: string;
  readonly namespace: string;
  readonly ruleSelector: unknown;
  readonly ruleNamespaceSelector: unknown;
}

/** Returns undefined if the cluster has no monitors and this program creates no alerts, or if there is no server. */
export function readMonitoring(reader: Reader): Promise<Observed<MonitoringView | undefined>> {
  const { namespace, release, replicas, alerts } = reader.config;
  const core = `/api/v1/namespaces/${namespace}`;
  return reader.read("the ServiceMonitors and PodMonitors", async (kube) => {
    const lists = ["ServiceMonitor", "PodMonitor"].map(async (kind) =>
      (await listWidely(kube, `${kind.toLowerCase()}s`, namespace)).map((one) => ({ ...one, kind })),
    );
    const objects = (await Promise.all(lists)).flat();
    if (objects.length === 0 && !alerts.enabled) return undefined;
    const [set, configMap, services] = await Promise.all([
      kube.find<KubeObject>(`${statefulSetsPath(namespace)}/${release}`),
      kube.find<KubeObject>(`${core}/configmaps/${configMapName(release)}`),
      kube.list<KubeObject>(`${core}/services`),
    ]);
    if (set === undefined) return undefined;
    const settings = configMap && settingsIn(configMap);
    const isOnRaft = configMap !== undefined && renderedStorage(configMap) === "raft";
    const server = { namespace, release, replicas, set, services, isOnRaft, paths: settings?.paths };
    return {
      monitors: objects.flatMap((one) => monitorView(one, server) ?? []),
      hasScrapeAnnotation:
        textAt(set, "spec", "template", "metadata", "annotations", "prometheus.io/scrape") === "true",
      metrics: hasFurtherConfig(set) ? undefined : settings,
    };
  });
}

/** Returns no Prometheus if this program creates no alerts. */
export function readRuleSelections(reader: Reader): Promise<Observed<readonly RuleSelection[]>> {
  return reader.read("the Prometheus instances", async (kube) => {
    if (!reader.config.alerts.enabled) return [];
    const path = `${API}/prometheuses`;
    return itemsOf(path, await kube.find<KubeObject>(path)).map((one) => ({
      name: clean(nameOf(one)),
      namespace: clean(textAt(one, "metadata", "namespace") ?? ""),
      ruleSelector: at(one, "spec", "ruleSelector"),
      ruleNamespaceSelector: at(one, "spec", "ruleNamespaceSelector"),
    }));
  });
}

/** Returns true if this program creates alerts, and somebody else's PrometheusRule has the name that they need. */
export function readAlertNameTaken(reader: Reader): Promise<Observed<boolean>> {
  const { namespace, release, alerts } = reader.config;
  return reader.read("the PrometheusRules", async (kube) => {
    if (!alerts.enabled) return false;
    const rule = await kube.find(`${API}/namespaces/${namespace}/prometheusrules/${alertRuleName(release)}`);
    return rule !== undefined && !hasOurLabels(rule);
  });
}

/** Lists the objects of all namespaces or, without the permission for that, those of OpenBao's namespace. */
async function listWidely(kube: KubeReader, plural: string, namespace: string): Promise<KubeObject[]> {
  const list = async (path: string) => itemsOf<KubeObject>(path, await kube.find<KubeObject>(path));
  const ifForbidden = (otherwise: (error: KubeError) => Promise<KubeObject[]>) => (error: unknown) => {
    if (error instanceof KubeError && error.status === 403) return otherwise(error);
    throw error;
  };
  // Without the permission, the API server answers 403 even if the resource type is not installed.
  const unlessInstalled = async (error: KubeError): Promise<KubeObject[]> => {
    if ((await kube.find(API)) !== undefined) throw error;
    return [];
  };
  return list(`${API}/${plural}`)
    .catch(ifForbidden(() => list(`${API}/namespaces/${namespace}/${plural}`)))
    .catch(ifForbidden(unlessInstalled));
}

function settingsIn(configMap: KubeObject): MetricsSettings | undefined {
  try {
    return metricsSettings(renderedConfig(configMap));
  } catch (error) {
    // Check server-config reports a config that cannot be parsed.
    if (error instanceof ServerConfigError) return undefined;
    throw error;
  }
}
