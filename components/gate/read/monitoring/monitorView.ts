// Works out whether a ServiceMonitor or PodMonitor scrapes OpenBao, and whether it will scrape a sealed server on Raft.
// Prometheus scrapes the pods behind a Service whether or not they are ready, so only the selectors matter.
import { ACTIVE_LABEL, headlessService, uiService } from "../../../chart/objects.ts";
import {
  at,
  booleanAt,
  isMap,
  labelsAt,
  listAt,
  matches,
  nameOf,
  textAt,
  textsAt,
} from "../../../cluster/fields.ts";
import type { KubeObject } from "../../../cluster/kubeObject.ts";
import { selectorMatchesLabels } from "../../../cluster/selector.ts";
import { METRICS_PATH } from "../../../openbao/config/telemetry.ts";
import { clean } from "../../../text/text.ts";

type Labels = Readonly<Record<string, string>>;
type Fields = Readonly<Record<string, unknown>>;

export interface MonitorView {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  /** True for the ServiceMonitor that the chart renders. */
  readonly isOfChart: boolean;
  /** True if it scrapes every server on Raft, also one that is sealed. */
  readonly scrapesSealed: boolean;
  /** True if it may send a token. */
  readonly hasToken: boolean;
  /** Its labels, by which a Prometheus selects it, without those that tie it to a deployment tool. */
  readonly labels: Labels;
  /** Its spec without the endpoints, and with a selector for all servers. */
  readonly specForAll: Fields;
  /** The endpoints that scrape OpenBao, as they must be with that selector. */
  readonly endpoints: readonly Fields[];
}

export interface MonitoredServer {
  readonly namespace: string;
  readonly release: string;
  /** The number of servers after the migration. */
  readonly replicas: number;
  readonly set: KubeObject;
  readonly services: readonly KubeObject[];
  /** True if the chart's objects are already those for Raft. */
  readonly isOnRaft: boolean;
  /** @default only OpenBao's usual path */
  readonly paths?: readonly string[] | undefined;
}

/** With one of these labels, a deployment tool would take a copy for its own object, and may delete it. */
const TOOL_LABEL =
  /^(?:helm\.sh|argocd\.argoproj\.io|[\w.]+\.fluxcd\.io)\/|^app\.kubernetes\.io\/(?:managed-by|instance)$/;

/** Returns the name of the list of endpoints in a monitor's spec. */
export function endpointsKey(kind: string): string {
  return kind === "PodMonitor" ? "podMetricsEndpoints" : "endpoints";
}

/** Returns undefined if the monitor does not scrape this OpenBao. */
export function monitorView(monitor: KubeObject, server: MonitoredServer): MonitorView | undefined {
  const kind = monitor.kind ?? "";
  const namespace = textAt(monitor, "metadata", "namespace") ?? server.namespace;
  const spec = at(monitor, "spec");
  const endpoints = listAt(spec, endpointsKey(kind))
    .filter(isMap)
    .filter((one) => (server.paths ?? [METRICS_PATH]).includes(textAt(one, "path") ?? ""));
  if (!isMap(spec) || endpoints.length === 0 || !watches(spec, namespace, server.namespace)) return undefined;
  const labels = labelsAt(monitor, "metadata", "labels");
  const isOfChart =
    kind === "ServiceMonitor" &&
    namespace === server.namespace &&
    nameOf(monitor) === server.release &&
    "helm.sh/chart" in labels;
  const selector = at(spec, "selector");
  const services = server.services.filter((one) =>
    selectorMatchesLabels(selector, labelsAt(one, "metadata", "labels")),
  );
  const scrapes = (pod: Labels): boolean =>
    kind === "PodMonitor"
      ? selectorMatchesLabels(selector, pod)
      : services.some((service) => leadsTo(service, pod, server));
  if (!isOfChart && !scrapes(podLabels(server, 0, "active"))) return undefined;
  const { [endpointsKey(kind)]: _, ...rest } = spec;
  const headless = server.services.find((one) => nameOf(one) === headlessService(server.release));
  return {
    kind,
    namespace: clean(namespace),
    name: clean(nameOf(monitor)),
    isOfChart,
    // On Raft, the chart lets its monitor select the Service of the active server, and no Helm value changes that.
    scrapesSealed:
      (server.isOnRaft || !isOfChart) && scrapes(podLabels(server, server.replicas - 1, "sealed")),
    hasToken:
      "scrapeClass" in spec ||
      endpoints.some((one) => Object.keys(one).some((key) => /^(?:authorization|bearerToken)/.test(key))),
    labels: Object.fromEntries(Object.entries(labels).filter(([key]) => !TOOL_LABEL.test(key))),
    specForAll: {
      ...rest,
      selector: {
        matchLabels:
          kind === "PodMonitor"
            ? labelsAt(server.set, "spec", "selector", "matchLabels")
            : identifyingLabels(headless),
      },
    },
    endpoints: endpoints.map((one) =>
      withoutPassword(kind === "PodMonitor" ? one : onService(one, headless, services)),
    ),
  };
}

function watches(spec: unknown, own: string, namespace: string): boolean {
  const names = textsAt(spec, "namespaceSelector", "matchNames");
  return (
    booleanAt(spec, "namespaceSelector", "any") === true ||
    (names.length > 0 ? names : [own]).includes(namespace)
  );
}

/** Returns the labels of a server's pod on Raft, including those that OpenBao and the StatefulSet set. */
function podLabels({ set, release }: MonitoredServer, ordinal: number, state: "active" | "sealed"): Labels {
  return {
    ...labelsAt(set, "spec", "template", "metadata", "labels"),
    "statefulset.kubernetes.io/pod-name": `${release}-${ordinal}`,
    "apps.kubernetes.io/pod-index": String(ordinal),
    [ACTIVE_LABEL]: String(state === "active"),
    "openbao-sealed": String(state === "sealed"),
    "openbao-initialized": "true",
  };
}

function leadsTo(service: KubeObject, pod: Labels, { release, isOnRaft }: MonitoredServer): boolean {
  const selector = labelsAt(service, "spec", "selector");
  // On Raft, the chart narrows the Service of the UI to the active server by default.
  const willNarrow = !isOnRaft && nameOf(service) === uiService(release);
  return (
    Object.keys(selector).length > 0 &&
    matches({ ...selector, ...(willNarrow && { [ACTIVE_LABEL]: "true" }) }, pod)
  );
}

/** Returns the labels that tell the headless Service from the others, and that no upgrade of the chart changes. */
function identifyingLabels(headless: KubeObject | undefined): Labels {
  const labels = Object.entries(labelsAt(headless, "metadata", "labels"));
  return Object.fromEntries(
    labels.filter(([key]) => /^app\.kubernetes\.io\/(?:name|instance)$|-internal$/.test(key)),
  );
}

/** Replaces the name of a port that the headless Service lacks by the container's port that it leads to. */
function onService(
  endpoint: Fields,
  headless: KubeObject | undefined,
  selected: readonly KubeObject[],
): Fields {
  const { port: name, ...rest } = endpoint;
  const portOf = (service: unknown) =>
    listAt(service, "spec", "ports").find((one) => at(one, "name") === name);
  const port = selected.map(portOf).find((one) => one !== undefined);
  if (portOf(headless) !== undefined || port === undefined) return endpoint;
  return { targetPort: at(port, "targetPort") ?? at(port, "port"), ...rest };
}

/** An endpoint refers to Secrets for its credentials, but the URL of a proxy can contain them. */
function withoutPassword(endpoint: Fields): Fields {
  const proxy = textAt(endpoint, "proxyUrl");
  return proxy === undefined
    ? endpoint
    : { ...endpoint, proxyUrl: proxy.replace(/\/\/.*@/, "//USER:PASSWORD@") };
}
