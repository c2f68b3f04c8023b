import { fail, notApplicable, pass, judgeObserved, shortList, type Check, type Judgement } from "../check.ts";
import { docsPath, setConfig } from "../../../config/commands.ts";
import { OUR_LABELS } from "../../../cluster/fieldOwners.ts";
import { labelsAt } from "../../../cluster/fields.ts";
import { selectorMatchesLabels } from "../../../cluster/selector.ts";
import type { MigrationConfig } from "../../../config/configSchema.ts";
import type { RemedyPart } from "../../../config/remedy.ts";
import { DEFAULT_PREFIX } from "../../../openbao/config/telemetry.ts";
import type { ClusterState } from "../../read/clusterState.ts";
import type { MonitoringView, RuleSelection } from "../../read/monitoring/readMonitoring.ts";
import { valueOr } from "../../read/observed.ts";
import { waive } from "../../waivers.ts";
import { untilLanded } from "../shared/untilLanded.ts";
import { MONITORING_PAGE, unscrapedServers, type MonitorFinding } from "./monitorFinding.ts";

export const MONITORS_CHECK = "servers-scraped";

/** Checks that the user's alerts, and those that stage verify can create, can fire on Raft. */
export const alertChecks: readonly Check[] = [
  // See hashicorp/vault#18943.
  {
    id: "alert-rules",
    stage: "verify",
    hazard: {
      ids: ["I34", "F34", "F35"],
      loss: "alerts of this program cannot fire, so a sealed server or a lost voter is only noticed when requests fail",
    },
    severity: "warn",
    waivable: true,
    examines:
      "the PrometheusRule resource type, the telemetry settings of the server config, the ServiceMonitors and PodMonitors and, if you may list them, the rule selectors of the Prometheus instances",
    judge: (state, config) => {
      const expected =
        "a Prometheus that loads the alerts and scrapes every server, because alerts are enabled";
      if (!config.alerts.enabled) return notApplicable("alerts are not enabled");
      return judgeObserved(state.prometheusRules, expected, (served) =>
        served
          ? judgeAlerts(state, config, expected)
          : fail("the cluster has no PrometheusRule resource type", expected),
      );
    },
    remedy: [
      "Install the CRDs of the Prometheus Operator, or turn the alerts off:",
      setConfig({ "alerts.enabled": "false" }),
    ],
  },
  // See openbao-helm, prometheus-servicemonitor.yaml.
  {
    id: MONITORS_CHECK,
    stage: "land",
    hazard: {
      ids: ["I54"],
      loss: "a server can stay sealed unnoticed, and the next restart of another one is then an outage",
    },
    severity: "block",
    waivable: true,
    skippedInOutage: true,
    examines:
      "the ServiceMonitors and PodMonitors that scrape sys/metrics, in all namespaces if you may list them",
    judge: untilLanded((state, config) => {
      const expected = "a monitor that scrapes every server, also a sealed one";
      return judgeObserved(state.monitoring, expected, (view) => {
        if (view === undefined || view.monitors.length === 0)
          return notApplicable("no monitor scrapes OpenBao");
        const finding = unscrapedServers(view, config);
        if (finding === undefined) return pass("every server is scraped", expected);
        // A monitor that gets no metrics has not protected the single server either.
        if (view.metrics?.isEnabled === false || lacksToken(view))
          return { ...fail(finding.found, expected, finding.fix), isOnlyWarning: true };
        return fail(finding.found, expected, [
          ...finding.fix,
          "If you notice a sealed server in another way, waive this check:",
          waive(MONITORS_CHECK, "A sealed server is noticed in another way", config, state.takenAt),
        ]);
      });
    }),
    remedy: `Add a copy of the monitor that selects every server. The finding has that copy, and ${docsPath(MONITORING_PAGE)} explains it.`,
  },
];

function judgeAlerts(state: ClusterState, config: MigrationConfig, expected: string): Judgement {
  return judgeObserved(state.monitoring, expected, (view) => {
    const findings = [
      ...(view === undefined ? [] : scrapeFindings(view, config)),
      ...unloadedRules(state, config),
    ];
    if (findings.length === 0) return pass("no obstacle was found", expected);
    return fail(
      findings.map(({ found }) => found).join("; "),
      expected,
      findings.flatMap(({ fix }) => fix),
    );
  });
}

function lacksToken({ metrics, monitors }: MonitoringView): boolean {
  return metrics?.needsToken === true && monitors.length > 0 && !monitors.some(({ hasToken }) => hasToken);
}

/** Returns the reasons why Prometheus does not get the metrics that the alerts need. */
function scrapeFindings(view: MonitoringView, config: MigrationConfig): MonitorFinding[] {
  const { monitors, metrics, hasScrapeAnnotation } = view;
  const page = docsPath(MONITORING_PAGE);
  const finding = (isFound: boolean, found: string, fix: string): MonitorFinding[] =>
    isFound ? [{ found, fix: [fix] }] : [];
  return [
    ...finding(
      metrics?.isEnabled === false,
      "the server config does not enable metrics for Prometheus",
      `Add a telemetry block with a prometheus_retention_time to the server config (${page}).`,
    ),
    ...finding(
      metrics !== undefined && metrics.prefix !== DEFAULT_PREFIX,
      `the server config sets metrics_prefix, but the alerts use the names ${DEFAULT_PREFIX}_...`,
      "Remove metrics_prefix, or copy the PrometheusRule and change the names in it.",
    ),
    ...finding(
      monitors.length === 0 && !hasScrapeAnnotation,
      "no ServiceMonitor or PodMonitor that scrapes OpenBao was found",
      `Unless Prometheus finds the servers in another way, add a ServiceMonitor (${page}).`,
    ),
    ...finding(
      lacksToken(view),
      "the listener requires a token for its metrics, but no monitor sends one",
      `Give the monitor a token, or set unauthenticated_metrics_access in the listener (${page}).`,
    ),
    ...finding(
      unscrapedServers(view, config) !== undefined,
      "OpenBaoSealed cannot fire, because no monitor scrapes every server",
      `Add the monitor that check ${MONITORS_CHECK} or the report prints (${page}).`,
    ),
  ];
}

/** Without a Prometheus of the Operator there is no finding, because other programs read PrometheusRules, too. */
function unloadedRules(
  { ruleSelections, namespace }: ClusterState,
  config: MigrationConfig,
): MonitorFinding[] {
  const all = valueOr(ruleSelections, []);
  const namespaceLabels = valueOr(namespace, undefined)?.labels;
  if (all.length === 0 || namespaceLabels === undefined) return [];
  // Without a selector for namespaces, a Prometheus loads only the rules of its own namespace.
  const near = all.filter(({ namespace: own, ruleNamespaceSelector: selector }) =>
    selector === undefined ? own === config.namespace : selectorMatchesLabels(selector, namespaceLabels),
  );
  const labels = { ...OUR_LABELS, ...config.alerts.labels };
  if (near.some(({ ruleSelector }) => selectorMatchesLabels(ruleSelector, labels))) return [];
  const names = shortList((near.length > 0 ? near : all).map((one) => `${one.namespace}/${one.name}`));
  return near[0] === undefined
    ? [
        {
          found: `Prometheus ${names} loads no rules from namespace ${config.namespace}`,
          fix: ["Make the ruleNamespaceSelector of your Prometheus select that namespace."],
        },
      ]
    : [
        {
          found: `the ruleSelector of Prometheus ${names} does not select the alerts`,
          fix: labelFix(near[0]),
        },
      ];
}

function labelFix({ ruleSelector }: RuleSelection): RemedyPart[] {
  const wanted = Object.entries(labelsAt(ruleSelector, "matchLabels"));
  if (wanted.length === 0) return ["Set the config key alerts.labels to labels that this selector accepts."];
  const keys = wanted.map(([key, value]) => [`alerts.labels[${JSON.stringify(key)}]`, value]);
  return [
    "Give the alerts the labels that Prometheus selects:",
    setConfig(Object.fromEntries(keys) as Record<string, string>),
  ];
}
