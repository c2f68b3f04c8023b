import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { join } from "node:path";
import { parse, parseAllDocuments } from "yaml";
import { chartConfig } from "../../components/openbao/config/chartConfig.ts";
import { sourceStorage } from "../../components/openbao/config/serverConfig.ts";
import { raftLayer } from "../../components/release/values/raftLayer.ts";
import { isAtLeast } from "../../components/text/version.ts";
import { toolPath } from "../../rehearsal/tools/tools.ts";

/**
 * Checks the stand-in chart against what we know about the official chart. OPENBAO_CHART runs the same tests
 * on the official chart.
 */

interface Rendered {
  kind: string;
  metadata: { name: string; labels?: Record<string, string>; annotations?: Record<string, string> };
  spec: any; // eslint-disable-line @typescript-eslint/no-explicit-any -- rendered objects of many kinds
  data?: Record<string, string>;
  rules?: unknown;
}

const fixture = join(import.meta.dirname, "..", "..", "rehearsal", "standins", "chart", "openbao");
const charts = [
  ["the stand-in chart", fixture],
  ...(process.env["OPENBAO_CHART"] ? [["the official chart", process.env["OPENBAO_CHART"]]] : []),
] as [string, string][];

// Without a cluster, Helm assumes an old Kubernetes version, unless one was set when Helm was built.
const kubernetes = ["--kube-version", "1.34.4"];

type Values = Record<string, unknown>;

function render(chart: string, values: Values, ...more: string[]): Rendered[] {
  return renderAs("openbao", chart, values, ...more);
}

function renderAs(release: string, chart: string, values: Values, ...more: string[]): Rendered[] {
  const argv = [
    "template",
    release,
    chart,
    "--namespace",
    "openbao",
    "--values",
    "-",
    ...kubernetes,
    ...more,
  ];
  const text = execFileSync(toolPath("helm"), argv, { input: JSON.stringify(values), encoding: "utf8" });
  return parseAllDocuments(text)
    .map((document) => document.toJS() as Rendered | null)
    .filter((object) => object !== null);
}

/** The name of this object depends on the chart's version, so it has a test of its own. */
const BINDING = "ClusterRoleBinding";
const withoutBinding = (objects: Rendered[]) => objects.filter(({ kind }) => kind !== BINDING);
const names = (objects: Rendered[]) =>
  withoutBinding(objects)
    .map(({ kind, metadata }) => `${kind} ${metadata.name}`)
    .sort();

function one(objects: Rendered[], kind: string, name = "openbao"): Rendered {
  const found = objects.find((object) => object.kind === kind && object.metadata.name === name);
  assert.ok(found, `no ${kind} "${name}" rendered`);
  return found;
}

const container = (objects: Rendered[]) => one(objects, "StatefulSet").spec.template.spec.containers[0];
const config = (objects: Rendered[]) =>
  one(objects, "ConfigMap", "openbao-config").data?.["extraconfig-from-values.hcl"] ?? "";
const off = { injector: { enabled: false } };
const server = (extra: Values): Values => ({ ...off, server: extra });
const standalone = server({});
const raft = (ha: Values = {}): Values =>
  server({ ha: { enabled: true, raft: { enabled: true, setNodeId: true }, ...ha } });

/** The objects of every mode, besides the ClusterRoleBinding. */
const always = [
  "ConfigMap openbao-config",
  "Pod openbao-server-test",
  "Service openbao",
  "Service openbao-internal",
  "ServiceAccount openbao",
  "StatefulSet openbao",
];
const raftOnly = [
  "PodDisruptionBudget openbao",
  "Role openbao-discovery-role",
  "RoleBinding openbao-discovery-rolebinding",
  "Service openbao-active",
  "Service openbao-standby",
];
const selector = {
  "app.kubernetes.io/name": "openbao",
  "app.kubernetes.io/instance": "openbao",
  component: "server",
};

/** Returns true if the chart has this version or a later one. */
function isSince(version: string, chart: string): boolean {
  const about = execFileSync(toolPath("helm"), ["show", "chart", chart], { encoding: "utf8" });
  return isAtLeast((parse(about) as { version: string }).version, version);
}

for (const [title, chart] of charts) {
  describe(`${title}, as the real Helm renders it,`, () => {
    it("has a ClusterRoleBinding, whose name begins with the namespace since chart 0.30.3", () => {
      const start = isSince("0.30.3", chart) ? "openbao-" : "";
      one(renderAs("bao", chart, standalone), BINDING, `${start}bao-openbao-server-binding`);
    });

    it("defaults to PebbleDB in a folder of its own since chart 0.30, and to file storage before", () => {
      const { type, path } = sourceStorage(config(render(chart, standalone)));
      assert.deepEqual(
        [type, path],
        isSince("0.30", chart) ? ["pebbledb", "/openbao/data/pebbledb"] : ["file", "/openbao/data"],
      );
    });

    it("has exactly the expected objects in standalone mode", () => {
      assert.deepEqual(names(render(chart, standalone)), always);
    });

    it("has exactly the expected objects in ha.raft mode, including the UI's Service if ui.enabled is set", () => {
      const objects = render(chart, { ...raft(), ui: { enabled: true } });
      assert.deepEqual(names(objects), [...always, ...raftOnly, "Service openbao-ui"].sort());
    });

    it("changes only the replicas and BAO_RAFT_NODE_ID in the StatefulSet when it goes from standalone to Raft", () => {
      const before = one(render(chart, standalone), "StatefulSet");
      const after = one(render(chart, raft()), "StatefulSet");
      const env = after.spec.template.spec.containers[0].env as { name: string }[];
      assert.ok(env.some(({ name }) => name === "BAO_RAFT_NODE_ID"));
      after.spec.template.spec.containers[0].env = env.filter(({ name }) => name !== "BAO_RAFT_NODE_ID");
      assert.equal(before.spec.replicas, 1);
      assert.equal(after.spec.replicas, 3);
      assert.deepEqual({ ...after.spec, replicas: 1 }, before.spec);
    });

    it("prefers ha mode if standalone is enabled too, and dev mode over both", () => {
      const both = { standalone: { enabled: true }, ha: { enabled: true, raft: { enabled: true } } };
      const objects = render(chart, server(both));
      assert.match(config(objects), /storage "raft"/);
      assert.equal(one(objects, "StatefulSet").spec.replicas, 3);
      const dev = render(chart, server({ ...both, dev: { enabled: true } }));
      assert.match(container(dev).args[0], /bao server -dev/);
    });

    it("has one replica in standalone mode, whatever server.replicas says", () => {
      assert.equal(one(render(chart, server({ replicas: 3 })), "StatefulSet").spec.replicas, 1);
    });

    it("refuses a string in ha.replicas by its schema, and falls back to 3 replicas if the schema is skipped", () => {
      const values = JSON.stringify(raft({ replicas: "5" }));
      const argv = ["template", "openbao", chart, "--values", "-", ...kubernetes];
      const refused = spawnSync(toolPath("helm"), argv, { input: values, encoding: "utf8" });
      assert.notEqual(refused.status, 0);
      assert.match(refused.stderr, /specifications of the schema[^]*replicas/);
      const objects = render(chart, raft({ replicas: "5" }), "--skip-schema-validation");
      assert.equal(one(objects, "StatefulSet").spec.replicas, 3);
    });

    it("sets the PodDisruptionBudget's maxUnavailable to a minority of the replicas, unless the values override it", () => {
      const budget = (ha: Values) => one(render(chart, raft(ha)), "PodDisruptionBudget").spec.maxUnavailable;
      assert.deepEqual(
        [1, 2, 3, 5].map((replicas) => budget({ replicas })),
        [0, 0, 1, 2],
      );
      assert.equal(budget({ replicas: 5, disruptionBudget: { maxUnavailable: 1 } }), 1);
      assert.equal(budget({ replicas: 1, disruptionBudget: { maxUnavailable: 1 } }), 0);
    });

    it("leaves BAO_RAFT_NODE_ID out unless setNodeId is true", () => {
      const env = container(render(chart, server({ ha: { enabled: true, raft: { enabled: true } } }))).env;
      assert.ok(!env.some(({ name }: { name: string }) => name === "BAO_RAFT_NODE_ID"));
    });

    it("publishes the addresses of pods that are not ready on every Service, and selects the active and standby pods by label", () => {
      const services = render(chart, { ...raft(), ui: { enabled: true } }).filter(
        ({ kind }) => kind === "Service",
      );
      assert.deepEqual(
        services.map(({ spec }) => spec.publishNotReadyAddresses),
        services.map(() => true),
      );
      const selected = Object.fromEntries(
        services.map(({ metadata, spec }) => [metadata.name, spec.selector]),
      );
      assert.deepEqual(selected, {
        openbao: selector,
        "openbao-internal": selector,
        "openbao-ui": selector,
        "openbao-active": { ...selector, "openbao-active": "true" },
        "openbao-standby": { ...selector, "openbao-active": "false" },
      });
    });

    it("routes the Ingress to the active Service in ha mode, unless activeService is false", () => {
      const backend = (ha: boolean, ingress: Values = {}) => {
        const values = server({ ha: { enabled: ha }, ingress: { enabled: true, ...ingress } });
        return one(render(chart, values), "Ingress").spec.rules[0].http.paths[0].backend.service;
      };
      assert.deepEqual(backend(false), { name: "openbao", port: { number: 8200 } });
      assert.deepEqual(backend(true), { name: "openbao-active", port: { number: 8200 } });
      assert.equal(backend(true, { activeService: false }).name, "openbao");
    });

    it("routes the UI's Service to the active pod with activeOpenbaoPodOnly, but only in ha mode", () => {
      const ui = { enabled: true, activeOpenbaoPodOnly: true };
      const selected = (values: Values) =>
        one(render(chart, { ...values, ui }), "Service", "openbao-ui").spec.selector;
      assert.deepEqual(selected(standalone), selector);
      assert.deepEqual(selected(raft()), { ...selector, "openbao-active": "true" });
    });

    it("names the objects bao-openbao for a release named bao, and labels them with the release's name", () => {
      const objects = renderAs("bao", chart, raft());
      const expected = [...always, ...raftOnly].map((name) => name.replace(" ", " bao-"));
      assert.deepEqual(names(objects), expected.sort());
      const { metadata, spec } = one(objects, "StatefulSet", "bao-openbao");
      assert.equal(metadata.labels?.["app.kubernetes.io/instance"], "bao");
      assert.equal(spec.serviceName, "bao-openbao-internal");
    });

    it("names the ports https if global.tlsDisable is false", () => {
      const objects = render(chart, { ...standalone, global: { tlsDisable: false } });
      const ports = one(objects, "Service").spec.ports;
      assert.deepEqual(
        ports.map(({ name, port }: { name: string; port: number }) => [name, port]),
        [
          ["https", 8200],
          ["https-internal", 8201],
        ],
      );
      assert.deepEqual(
        container(objects).ports.map(({ name }: { name: string }) => name),
        ["https", "https-internal", "https-rep"],
      );
    });

    it("uses bao status as the readiness probe, or an HTTP request if a probe path is given", () => {
      const plain = container(render(chart, standalone)).readinessProbe;
      assert.deepEqual(plain.exec.command, ["/bin/sh", "-ec", "bao status -tls-skip-verify"]);
      const path = "/v1/sys/health?standbyok=true&sealedcode=204&uninitcode=204";
      const probe = container(render(chart, server({ readinessProbe: { path } }))).readinessProbe;
      assert.deepEqual(probe.httpGet, { path, port: 8200, scheme: "HTTP" });
      assert.deepEqual([probe.initialDelaySeconds, probe.periodSeconds, probe.failureThreshold], [5, 5, 2]);
    });

    it("defaults to OnDelete, OrderedReady, a required pod anti-affinity and a non-root security context", () => {
      const { spec } = one(render(chart, raft()), "StatefulSet");
      assert.deepEqual([spec.updateStrategy.type, spec.podManagementPolicy], ["OnDelete", "OrderedReady"]);
      const pod = spec.template.spec;
      const term = pod.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution[0];
      assert.deepEqual(term, {
        topologyKey: "kubernetes.io/hostname",
        labelSelector: { matchLabels: selector },
      });
      const { runAsUser, runAsGroup, fsGroup, runAsNonRoot } = pod.securityContext;
      assert.deepEqual([runAsUser, runAsGroup, fsGroup, runAsNonRoot], [100, 1000, 1000, true]);
      assert.equal(pod.terminationGracePeriodSeconds, 10);
    });

    it("has volume claim templates for data and audit with the given sizes and storage class", () => {
      const values = server({
        dataStorage: { size: "1Gi", storageClass: "fast" },
        auditStorage: { enabled: true, size: "2Gi" },
      });
      const claims = one(render(chart, values), "StatefulSet").spec.volumeClaimTemplates as Rendered[];
      assert.deepEqual(
        claims.map(({ metadata, spec }) => [
          metadata.name,
          spec.resources.requests.storage,
          spec.storageClassName,
        ]),
        [
          ["data", "1Gi", "fast"],
          ["audit", "2Gi", undefined],
        ],
      );
      const mounts = container(render(chart, values)).volumeMounts as { name: string; mountPath: string }[];
      assert.equal(mounts.find(({ name }) => name === "audit")?.mountPath, "/openbao/audit");
    });

    it("mounts the given unseal Secret, runs the given postStart command, and sleeps in preStop before SIGTERM", () => {
      const values = server({
        volumes: [{ name: "unseal", secret: { secretName: "openbao-unseal", optional: true } }],
        volumeMounts: [{ name: "unseal", mountPath: "/openbao/unseal", readOnly: true }],
        postStart: ["/bin/sh", "-c", 'echo "two words"'],
      });
      const objects = render(chart, values);
      const volumes = one(objects, "StatefulSet").spec.template.spec.volumes as { name: string }[];
      assert.deepEqual(volumes.map(({ name }) => name).sort(), ["config", "home", "unseal"]);
      const { lifecycle, volumeMounts } = container(objects);
      assert.ok(volumeMounts.some(({ mountPath }: { mountPath: string }) => mountPath === "/openbao/unseal"));
      assert.deepEqual(lifecycle.postStart.exec.command, ["/bin/sh", "-c", 'echo "two words"']);
      assert.match(lifecycle.preStop.exec.command.join(" "), /sleep 5 && kill -SIGTERM/);
    });

    it("treats a server config in text form as a template, and writes a config in map form as JSON", () => {
      const text = config(render(chart, server({ standalone: { config: 'x = "{{ .Release.Name }}"' } })));
      assert.equal(text, '\nx = "openbao"');
      const map = config(
        render(chart, server({ standalone: { config: { storage: { file: { path: "/p" } } } } })),
      );
      assert.deepEqual(JSON.parse(map).storage, { file: { path: "/p" } });
    });

    it("has a Raft server config with the migration's values, whether the standalone config was text or a map", () => {
      const map = { listener: { tcp: { tls_disable: 1 } }, storage: { file: { path: "/p" } } };
      const text = 'listener "tcp" {\n  tls_disable = 1\n}\nstorage "file" {\n  path = "/p"\n}\n';
      const names = { release: "openbao", namespace: "openbao", replicas: 3 };
      for (const [source, ha] of [[map], [text], [map, { config: {} }], [map, { config: null }]] as const) {
        const values = { server: { standalone: { config: source }, ...(ha && { ha }) } };
        const layer = raftLayer(chartConfig(source, values, names))["server"] as { ha: object };
        const objects = render(chart, server({ ...layer, ha: { ...ha, ...layer.ha } }));
        assert.equal(sourceStorage(config(objects)).type, "raft");
      }
    });

    it("puts a checksum of the server config on the pod only if configAnnotation is set", () => {
      const annotations = (values: Values) =>
        one(render(chart, values), "StatefulSet").spec.template.metadata.annotations;
      assert.equal(annotations(standalone), undefined);
      const checksum = "openbao.hashicorp.com/config-checksum";
      assert.match(annotations(server({ configAnnotation: true }))[checksum], /^[0-9a-f]{64}$/);
    });

    it("leaves out the active and standby Services, the PodDisruptionBudget and the discovery RBAC if they are disabled", () => {
      const values = server({
        ha: { enabled: true, raft: { enabled: true }, disruptionBudget: { enabled: false } },
        service: { active: { enabled: false }, standby: { enabled: false } },
        serviceAccount: { serviceDiscovery: { enabled: false } },
      });
      assert.deepEqual(names(render(chart, values)), always);
    });
  });
}

/** Users' values for the Ingress and the Services through which clients reach the server. */
const ROADS: Readonly<Record<string, { server?: Values; ui?: Values; [key: string]: unknown }>> = {
  "the defaults": { server: { ingress: { enabled: true } }, ui: { enabled: true } },
  "an Ingress with all its settings": {
    server: {
      service: { port: 443 },
      ingress: {
        enabled: true,
        ingressClassName: "inner",
        pathType: "ImplementationSpecific",
        labels: { traffic: "inner" },
        annotations: "release: {{ .Release.Name }}",
        hosts: [{ host: "a.example.test", paths: ["/v1", "/ui"] }, { host: "*.example.test" }],
        extraPaths: [{ path: "/x", backend: { service: { name: "other", port: { name: "web" } } } }],
        tls: [{ secretName: "certificate", hosts: ["a.example.test"] }],
      },
    },
  },
  "no Service": { server: { service: { enabled: false }, ingress: { enabled: true } } },
  "node ports": {
    server: { service: { type: "NodePort", nodePort: 30200, activeNodePort: 30201, standbyNodePort: 30202 } },
    ui: { enabled: true, serviceType: "NodePort", serviceNodePort: 30203, activeOpenbaoPodOnly: true },
  },
  "Services that route only to ready pods": {
    server: { service: { publishNotReadyAddresses: false } },
    ui: { enabled: true, publishNotReadyAddresses: false },
  },
  "load balancers": {
    server: {
      service: {
        type: "LoadBalancer",
        externalTrafficPolicy: "Local",
        annotations: { name: "bao.example.test" },
        active: { annotations: { role: "active" } },
      },
    },
    ui: {
      enabled: true,
      serviceType: "LoadBalancer",
      loadBalancerIP: "192.0.2.1",
      loadBalancerSourceRanges: ["192.0.2.0/24"],
    },
  },
  "fullnameOverride and TLS": {
    fullnameOverride: "secrets",
    global: { tlsDisable: false },
    server: { ingress: { enabled: true } },
  },
};

for (const [, official] of charts.slice(1)) {
  describe("the stand-in chart, compared with the official chart for a release named bao,", () => {
    /**
     * Returns the compared parts of each object, by kind and name. For the StatefulSet, these are its names,
     * labels and probe. A field that is null counts as absent.
     */
    function roadsOf(chart: string, values: Values): Record<string, unknown> {
      const parts = withoutBinding(renderAs("bao", chart, values)).map(({ kind, metadata, spec }) => {
        const name = `${kind} ${metadata.name}`;
        if (["Ingress", "Service", "PodDisruptionBudget"].includes(kind)) return [name, { metadata, spec }];
        if (kind !== "StatefulSet") return [name, "rendered"];
        const { readinessProbe } = spec.template.spec.containers[0];
        return [name, [metadata, spec.serviceName, spec.selector, spec.template.metadata, readinessProbe]];
      });
      const compared = (key: string, value: unknown) =>
        key === "helm.sh/chart" ? "the chart's version" : (value ?? undefined);
      return JSON.parse(JSON.stringify(Object.fromEntries(parts), compared));
    }

    for (const [title, given] of Object.entries(ROADS))
      it(`renders the same Ingress, Services, PodDisruptionBudget, names and readiness probe with ${title}`, () => {
        for (const ha of [
          {},
          ...[1, 3].map((replicas) => ({ enabled: true, replicas, raft: { enabled: true } })),
        ]) {
          const values = { ...off, ...given, server: { ...given.server, ha } };
          assert.deepEqual(roadsOf(fixture, values), roadsOf(official, values));
        }
      });

    it("gives each Service its own traffic distribution, which the official chart has since 0.30.7", function () {
      if (!isSince("0.30.7", official)) return this.skip();
      const own = (trafficDistribution: string) => ({ trafficDistribution });
      const service = {
        ...own("PreferClose"),
        active: own("PreferSameNode"),
        standby: own("PreferSameZone"),
        headless: own("PreferSameNode"),
      };
      const values = {
        ...server({ service, ha: { enabled: true } }),
        ui: { enabled: true, ...own("PreferClose") },
      };
      assert.deepEqual(roadsOf(fixture, values), roadsOf(official, values));
    });
  });
}
