// Says that no monitor will scrape a sealed server, and derives the monitor that does from the user's own.
import { activeService, headlessService } from "../../../chart/objects.ts";
import { listAt } from "../../../cluster/fields.ts";
import { docsPath } from "../../../config/commands.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import { snippetOf, type RemedyPart } from "../../../config/remedy.ts";
import { endpointsKey, type MonitorView } from "../../read/monitoring/monitorView.ts";
import type { MonitoringView } from "../../read/monitoring/readMonitoring.ts";
import { toYaml } from "../../../text/toYaml.ts";

export const MONITORING_PAGE = "day-after.md#monitoring";
const SWITCH = "serverTelemetry.serviceMonitor.enabled";

export interface MonitorFinding {
  /** A clause that names the monitor. */
  readonly found: string;
  readonly fix: readonly RemedyPart[];
}

/** Returns undefined if some monitor scrapes a sealed server, or if none scrapes OpenBao at all. */
export function unscrapedServers(
  { monitors, metrics }: MonitoringView,
  { release, namespace }: MigrationConfig,
): MonitorFinding | undefined {
  const [monitor] = monitors;
  if (monitor === undefined || monitors.some(({ scrapesSealed }) => scrapesSealed)) return undefined;
  const { kind, name } = monitor;
  const usesToken = monitor.hasToken && metrics?.needsToken !== false;
  const job = kind === "PodMonitor" ? `${monitor.namespace}/${copyName(monitor)}` : headlessService(release);
  const place = monitor.namespace === namespace ? "" : `${monitor.namespace}/`;
  return {
    found: `on Raft, ${kind} ${place}${name} scrapes only ${monitor.isOfChart ? "the active server" : "some of the servers"}, so no alert fires for ${monitor.isOfChart ? "a" : "every"} sealed server`,
    fix: [
      "Add this copy of it to your manifests, or apply it with kubectl. It selects every server, and you can add it at any time:",
      snippetOf(toYaml(copyForAll(monitor, usesToken))),
      usesToken
        ? `With a token, a sealed server refuses the scrape, and a standby answers with the active server's metrics. So the copy keeps only one metric, and your alert for a sealed server must be up{job="${job}"} == 0. Keep the original for the other metrics.${monitor.isOfChart ? ` That one needs the Service ${activeService(release)}, so without that Service remove the copy's rule "keep".` : ""}`
        : `Its metrics have the label job="${job}". After stage land, and once Prometheus shows the new targets, ${monitor.isOfChart ? `turn the original off (Helm value ${SWITCH})` : "remove the original"}, or a server is counted twice.`,
      `See ${docsPath(MONITORING_PAGE)}.`,
    ],
  };
}

function copyName({ name }: MonitorView): string {
  return `${name}-all-servers`;
}

function copyForAll(monitor: MonitorView, usesToken: boolean): object {
  const { kind, namespace, labels, specForAll, endpoints } = monitor;
  const keepOne = { action: "keep", sourceLabels: ["__name__"], regex: ".+_core_unsealed" };
  const withRule = (one: object) => ({
    ...one,
    metricRelabelings: [{ ...keepOne }, ...listAt(one, "metricRelabelings")],
  });
  return {
    apiVersion: "monitoring.coreos.com/v1",
    kind,
    metadata: { name: copyName(monitor), namespace, labels },
    spec: { ...specForAll, [endpointsKey(kind)]: usesToken ? endpoints.map(withRule) : endpoints },
  };
}
