import assert from "node:assert/strict";
import { parse } from "yaml";
import { partsOf, remedyText } from "../../../../../components/config/remedy.ts";
import { alertChecks } from "../../../../../components/gate/checks/cluster/alertChecks.ts";
import {
  configOf,
  standaloneFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import {
  CHART_LABELS,
  ENDPOINT,
  MONITORING,
  TOKEN,
  withChartMonitor,
  withMonitor,
  withServerConfig,
  withService,
} from "../../../../support/fixtures/monitors.ts";
import { LABELS } from "../../../../support/fixtures/workloadObjects.ts";

async function judge(id: string, fixture: GateFixture, values: Record<string, unknown> = {}) {
  const config = configOf(values);
  const { remedy = [], ...judgement } = alertChecks
    .find((one) => one.id === id)!
    .judge(await fixture.readState(config), config);
  const snippet = partsOf(remedy).find((part) => typeof part !== "string" && "snippet" in part);
  const copy = snippet && parse(snippet.snippet.join("\n"));
  return { ...judgement, copy, fix: remedyText(remedy, { stack: "prod", namespace: "openbao" }) };
}

describe("gate check servers-scraped", () => {
  const scraped = (fixture: GateFixture, values = {}) => judge("servers-scraped", fixture, values);
  const ownMonitor = (matchLabels: object, endpoint = {}) => ({
    spec: { selector: { matchLabels }, endpoints: [{ ...ENDPOINT, ...endpoint }] },
  });

  for (const storage of ["file", "raft"])
    it(`prints a copy of the chart's ServiceMonitor that scrapes all servers, with ${storage} storage, and passes once that copy exists`, async () => {
      const tlsConfig = { serverName: "bao.example.com", ca: { secret: { name: "tls", key: "ca.crt" } } };
      const fixture = withChartMonitor(standaloneFixture(), { storage, endpoint: { tlsConfig } });
      const { verdict, copy } = await scraped(fixture);
      assert.equal(verdict, "fail");
      assert.deepEqual(copy, {
        apiVersion: "monitoring.coreos.com/v1",
        kind: "ServiceMonitor",
        metadata: {
          name: "openbao-all-servers",
          namespace: "openbao",
          labels: { "app.kubernetes.io/name": "openbao", release: "prometheus" },
        },
        spec: {
          selector: { matchLabels: { ...CHART_LABELS, "openbao-internal": "true" } },
          namespaceSelector: { matchNames: ["openbao"] },
          endpoints: [{ ...ENDPOINT, tlsConfig }],
        },
      });
      assert.equal((await scraped(withMonitor(fixture, copy, copy.metadata))).verdict, "pass");
    });

  it("warns of the chart's ServiceMonitor even in a migration to one node, because a sealed server is not the active one", async () => {
    assert.equal((await scraped(withChartMonitor(standaloneFixture()), { replicas: 1 })).verdict, "fail");
  });

  it("prints a ServiceMonitor that sends the token and keeps only the metric core_unsealed if the listener requires the token, because standbys then give the leader's metrics", async () => {
    const own = { action: "drop", regex: "x" };
    const endpoint = { ...TOKEN, metricRelabelings: [own] };
    const { copy, fix } = await scraped(withChartMonitor(standaloneFixture(), { endpoint, isOpen: false }));
    const keep = { action: "keep", sourceLabels: ["__name__"], regex: ".+_core_unsealed" };
    assert.deepEqual(copy.spec.endpoints, [{ ...ENDPOINT, ...TOKEN, metricRelabelings: [keep, own] }]);
    assert.match(fix, /up\{job="openbao-internal"\} == 0/);
  });

  it("prints a ServiceMonitor that keeps every metric if the chart's monitor sends a token that the listener does not require", async () => {
    const { copy } = await scraped(withChartMonitor(standaloneFixture(), { endpoint: TOKEN }));
    assert.deepEqual(copy.spec.endpoints, [{ ...ENDPOINT, ...TOKEN }]);
  });

  it("does not print the password in the URL of a proxy", async () => {
    const endpoint = { proxyUrl: "http://me:hunter2@proxy:3128" };
    const { fix } = await scraped(withChartMonitor(standaloneFixture(), { endpoint }));
    assert.match(fix, /USER:PASSWORD@proxy:3128/);
    assert.doesNotMatch(fix, /hunter2/);
  });

  it("warns of a monitor on a Service for the first pod, and prints a copy with the target port instead of a port name that the headless Service lacks", async () => {
    const fixture = withService(
      standaloneFixture(),
      "metrics",
      { use: "metrics" },
      {
        selector: { "statefulset.kubernetes.io/pod-name": "openbao-0" },
        ports: [{ name: "metrics", port: 80, targetPort: 9101 }],
      },
    );
    withMonitor(fixture, ownMonitor({ use: "metrics" }, { port: "metrics" }));
    const { found, copy } = await scraped(fixture);
    assert.match(found, /ServiceMonitor own scrapes only some of the servers/);
    assert.deepEqual(copy.spec.endpoints, [
      { targetPort: 9101, path: ENDPOINT.path, params: ENDPOINT.params },
    ]);
    assert.equal((await scraped(fixture, { replicas: 1 })).verdict, "pass");
  });

  it("warns of a monitor on the Service of the UI, which leads only to the active server on Raft", async () => {
    const fixture = withMonitor(
      withService(standaloneFixture(), "openbao-ui", { use: "ui" }),
      ownMonitor({ use: "ui" }),
    );
    assert.equal((await scraped(fixture)).verdict, "fail");
  });

  it("warns of a PodMonitor in another namespace that selects the active server, and passes once its copy exists", async () => {
    const spec = {
      namespaceSelector: { any: true },
      selector: { matchLabels: { ...LABELS, "openbao-active": "true" } },
      podMetricsEndpoints: [ENDPOINT],
    };
    const place = { kind: "PodMonitor", namespace: "monitoring" };
    const fixture = withMonitor(standaloneFixture(), { spec }, place);
    const { found, copy } = await scraped(fixture);
    assert.match(found, /PodMonitor monitoring\/own /);
    assert.deepEqual(copy.spec.selector, { matchLabels: LABELS });
    assert.equal((await scraped(withMonitor(fixture, copy, { ...place, ...copy.metadata }))).verdict, "pass");
  });

  it("does not count a monitor that scrapes a sidecar, or one that watches only its own namespace", async () => {
    const fixture = withChartMonitor(standaloneFixture());
    withMonitor(fixture, ownMonitor(CHART_LABELS, { path: "/metrics" }), { name: "sidecar" });
    withMonitor(fixture, ownMonitor(CHART_LABELS), { name: "far", namespace: "other" });
    assert.equal((await scraped(fixture)).verdict, "fail");
    assert.equal((await scraped(withMonitor(fixture, ownMonitor(CHART_LABELS)))).verdict, "pass");
  });

  it("does not apply without the Prometheus Operator, even if the Role does not allow listing monitors", async () => {
    const fixture = standaloneFixture();
    assert.equal((await scraped(fixture)).verdict, "not-applicable");
    fixture.kube.fail("*", /(service|pod)monitors$/, 403);
    assert.equal((await scraped(fixture)).verdict, "not-applicable");
  });

  it("reads the monitors in OpenBao's namespace if it may not list them cluster-wide, and has no result if that is forbidden too", async () => {
    const fixture = withChartMonitor(standaloneFixture());
    fixture.kube.answer("*", MONITORING, () => ({})).fail("*", /v1\/(service|pod)monitors$/, 403);
    assert.equal((await scraped(fixture)).verdict, "fail");
    fixture.kube.fail("*", /(service|pod)monitors$/, 403);
    assert.equal((await scraped(fixture)).unread, "forbidden");
  });
});

describe("gate check alert-rules", () => {
  const rules = (fixture: GateFixture, alerts = {}) => {
    fixture.kube.serve(`${MONITORING}/namespaces/openbao/prometheusrules`);
    return judge("alert-rules", fixture, { alerts: { enabled: true, ...alerts } });
  };
  const monitored = (config = {}) =>
    withMonitor(withServerConfig(standaloneFixture(), config), {
      spec: { selector: { matchLabels: CHART_LABELS }, endpoints: [ENDPOINT] },
    });
  const withPrometheus = (spec: object) => {
    const fixture = monitored();
    fixture.kube.put(`${MONITORING}/prometheuses/main`, { metadata: { namespace: "monitoring" }, spec });
    return fixture;
  };

  it("passes if a monitor scrapes every server, and does not apply if alerts are off", async () => {
    assert.equal((await rules(monitored())).verdict, "pass");
    assert.equal((await rules(standaloneFixture(), { enabled: false })).verdict, "not-applicable");
  });

  for (const [title, fixture, found] of [
    ["the config has no telemetry block", () => monitored({ telemetry: "" }), /does not enable metrics/],
    [
      "the retention time is 0",
      () => monitored({ telemetry: 'telemetry { prometheus_retention_time = "0s" }' }),
      /does not enable metrics/,
    ],
    [
      "the metrics have another prefix",
      () => monitored({ telemetry: 'telemetry { metrics_prefix = "bao" }' }),
      /^[^;]+metrics_prefix[^;]+$/,
    ],
    [
      "the monitor lacks the token that the listener requires",
      () => monitored({ isOpen: false }),
      /no monitor sends one/,
    ],
    ["there is no monitor", () => withServerConfig(standaloneFixture()), /no ServiceMonitor or PodMonitor/],
    [
      "only the chart's monitor exists",
      () => withChartMonitor(standaloneFixture()),
      /OpenBaoSealed cannot fire/,
    ],
    [
      "Prometheus loads only the rules of its own namespace",
      () => withPrometheus({ ruleSelector: {} }),
      /no rules from namespace openbao/,
    ],
  ] as const)
    it(`says why the alerts cannot fire if ${title}`, async () =>
      assert.match((await rules(fixture())).found, found));

  it("asks for no monitor if the pods have the annotation for scraping", async () => {
    const template = { metadata: { annotations: { "prometheus.io/scrape": "true" } } };
    const fixture = withServerConfig(standaloneFixture()).patch(STATEFUL_SET, { spec: { template } });
    assert.equal((await rules(fixture)).verdict, "pass");
  });

  it("prints the labels that the ruleSelector of Prometheus wants, and passes with them", async () => {
    const labels = { "example.com/team": "ops" };
    const fixture = withPrometheus({ ruleNamespaceSelector: {}, ruleSelector: { matchLabels: labels } });
    assert.match((await rules(fixture)).fix, /--path '\S*alerts\.labels\["example.com\/team"\]' ops$/);
    assert.equal((await rules(fixture, { labels })).verdict, "pass");
  });
});
