// Provokes the verdicts of stage network on the cluster, with the policy openbao-raft in place. It runs the gate's
// checks and step network-probe directly. The probe pods have fixed names, so each case has its own namespace.
import assert from "node:assert/strict";
import { delimiter, dirname, join } from "node:path";
import { Journal } from "../../../components/cluster/journal.ts";
import { kubeClient, removeIfExists, type KubeClient } from "../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { KubeConfig } from "../../../components/cluster/kubernetesLibrary.ts";
import { policiesPath, PROBE_LABEL } from "../../../components/cluster/networkPolicies.ts";
import { networkPolicyObject, type Direction } from "../../../components/cluster/raftPolicyObjects.ts";
import { evaluate } from "../../../components/gate/evaluate.ts";
import { readClusterState } from "../../../components/gate/read/clusterState.ts";
import { runHelm } from "../../../components/release/helm/runHelm.ts";
import { until } from "../../../components/run/until.ts";
import { networkProbe } from "../../../components/steps/network/networkProbe.ts";
import { runPhases } from "../../../components/steps/runStep.ts";
import { DELAY_ANNOTATION } from "../../../rehearsal/standins/networkPolicy/latePods.ts";
import { cacheDir } from "../../../rehearsal/tools/cache.ts";
import { toolPath } from "../../../rehearsal/tools/tools.ts";
import { configOf } from "../../support/fixtures/gateFixture.ts";
import { StepFixture } from "../../support/fixtures/stepContext.ts";
import { openBaoInPod } from "../../../rehearsal/cluster/servers.ts";

const kubeconfig = cacheDir("cluster", "admin.kubeconfig");
const chart = join(import.meta.dirname, "../../../rehearsal/standins/chart/openbao");
const SECONDS = 120;

const SERVERS = { matchLabels: { component: "server" } };
const FIRST = { matchLabels: { "statefulset.kubernetes.io/pod-name": "openbao-0" } };
const OTHERS = { matchExpressions: [{ key: "component", operator: "NotIn", values: ["server"] }] };
const DENY = { policyTypes: ["Ingress", "Egress"] };
const API = { ports: [{ port: 6443 }] };
const dnsIn = (namespace: string) => ({
  to: [{ namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": namespace } } }],
  ports: [{ port: "dns", protocol: "UDP" }],
});
const egress = (podSelector: object, ...rules: object[]) => ({
  podSelector,
  policyTypes: ["Egress"],
  egress: rules,
});
const NO_NODE = { nodeSelector: { "openbao-raft-migration/none": "none" } };
const listener = (port: number) =>
  `listener "tcp" {\n  address = "0.0.0.0:${port}"\n  tls_disable = true\n}\n`;
const serverConfig = (...ports: number[]) => ({
  standalone: { config: `${ports.map(listener).join("")}storage "file" { path = "/home/openbao/data" }` },
});

interface Case {
  readonly title: string;
  readonly replicas: number;
  readonly policies: readonly object[];
  /** The directions of the policy openbao-raft. */
  readonly ours: readonly Direction[];
  /** How many seconds after its start the policies apply to a pod. */
  readonly delay?: number;
  /** Helm values below `server`. */
  readonly server?: object;
  /** The outcome and the finding of each check. */
  readonly gate: Readonly<Record<string, RegExp>>;
  /** The step's refusal, or its result. If this is absent, the step is not run. */
  readonly step?: RegExp;
}

const CASES: Readonly<Record<string, Case>> = {
  correct: {
    title: "passes a default-deny policy with allow rules that select the servers by their component label",
    delay: 3,
    replicas: 3,
    policies: [{ podSelector: {}, ...DENY }, egress(SERVERS, dnsIn("kube-system"), API)],
    ours: ["Ingress", "Egress"],
    gate: { "server-egress": /^NONE: stage network tests/, "policies-per-pod": /^PASS/ },
    step: /^done: 4 connections, 2 named, 2 api, 4 enforced$/,
  },
  first: {
    title:
      "reports a policy for the first server alone, and finds the ports open next to a policy that restricts only the probe pods",
    replicas: 3,
    policies: [
      { podSelector: OTHERS, ...DENY },
      egress(FIRST, dnsIn("kube-system"), API, { to: [{ podSelector: SERVERS }] }),
    ],
    ours: [],
    gate: {
      "server-egress": /^NONE: stage network tests/,
      "policies-per-pod": /^FAIL: .* restricts the egress of openbao-0, but not of openbao-1 and openbao-2$/,
    },
    step: /^done: 4 connections, 2 named, 2 api, 2 enforced$/,
  },
  unenforced: {
    title: "passes if the CNI enforces no policies",
    delay: 3600,
    replicas: 1,
    policies: [egress(SERVERS, API)],
    ours: ["Egress"],
    gate: {},
    step: /^done: 0 connections, 0 named, 1 api/,
  },
  // kube-router 2.1.0, pkg/controllers/netpol/pod.go: a pod's rules are written after its status has an address.
  address: {
    title:
      "refuses an ipBlock with the API server's Service address, even if policies are enforced with a delay, as on k3s",
    delay: 3,
    replicas: 1,
    policies: [egress(SERVERS, { ...API, to: [{ ipBlock: { cidr: "SERVICE/32" } }] })],
    ours: ["Egress"],
    gate: { "server-egress": /^NONE: stage network tests/ },
    step: /^the server's pods cannot reach the API server: \S+ -> \S+ .*(deadline exceeded|i\/o timeout).*\[I10\]$/,
  },
  ports: {
    title: "refuses policies that close the Raft ports and DNS, even though the API server is reachable",
    replicas: 3,
    policies: [{ podSelector: SERVERS, ...DENY }, egress(SERVERS, dnsIn("default"), API)],
    ours: ["Ingress"],
    gate: { "server-egress": /^NONE: stage network tests/ },
    step: /port 8200; .* port 8201.*\[F44\].* DNS name.*\[F49\]$/,
  },
  certain: {
    title:
      "reports in the preview the faults that need no probe, such as closed ports, and refuses a server that no node can run",
    replicas: 3,
    policies: [egress(SERVERS, { ports: [{ port: 443 }] }), { podSelector: FIRST }],
    ours: ["Egress"],
    server: { ...NO_NODE, ...serverConfig(8200, 8201) },
    gate: {
      "server-egress": /^FAIL: .* reach the API server \(port 6443\) or DNS/,
      "policies-per-pod": /^FAIL: .* closes ingress 8200 and 8201 of openbao-0$/,
      "server-addresses": /^FAIL: a listener has the address 0\.0\.0\.0:8201/,
      "nodes-for-replicas": /^FAIL: 0 of/,
    },
    step: /^no node can run the server.*\[I42\]$/,
  },
  alone: {
    title:
      "refuses the policy openbao-raft if the user has no policy of their own, and warns about hostNetwork",
    replicas: 3,
    policies: [],
    ours: ["Egress"],
    server: { ...NO_NODE, hostNetwork: true },
    gate: { "raft-policy-alone": /^FAIL: .* restricts: egress$/, "host-network": /^WARN/ },
  },
};

describe("stage network, on a real cluster,", function () {
  this.timeout(3 * SECONDS * 1000);
  let kube: KubeClient;
  const saved = { PATH: process.env["PATH"], KUBECONFIG: process.env["KUBECONFIG"] };
  const namespaceOf = (id: string) => `networktest-${process.pid}-${id}`;
  const runs = new Map<string, Promise<void>>();

  before(() => {
    process.env["PATH"] = [dirname(toolPath("helm")), saved.PATH ?? ""].join(delimiter);
    process.env["KUBECONFIG"] = kubeconfig;
    const config = new KubeConfig();
    config.loadFromFile(kubeconfig);
    kube = kubeClient(config);
    // A refusal takes half a minute of waiting, so all cases run at the same time.
    for (const [id, one] of Object.entries(CASES)) runs.set(id, run(namespaceOf(id), one));
    void Promise.allSettled(runs.values());
  });

  after(async () => {
    await Promise.allSettled(runs.values());
    for (const id of runs.keys()) await removeIfExists(kube, `/api/v1/namespaces/${namespaceOf(id)}`);
    Object.assign(process.env, saved);
  });

  for (const [id, { title }] of Object.entries(CASES)) it(title, () => runs.get(id));

  async function install(namespace: string, { server, policies, ours, delay = 0 }: Case): Promise<void> {
    const annotations = { [DELAY_ANNOTATION]: String(delay) };
    await kube.create<KubeObject>("/api/v1/namespaces", { metadata: { name: namespace, annotations } });
    const off = { enabled: false };
    const light = { authDelegator: off, dataStorage: off, readinessProbe: off, preStopSleepSeconds: 0 };
    const values = {
      injector: off,
      server: { ...light, image: { tag: "2.4.0" }, ...serverConfig(8200), ...server },
    };
    await runHelm(
      ["install", "openbao", chart, "--namespace", namespace, "--values", "-"],
      values,
      SECONDS * 1000,
    );
    const service = await kube.get<KubeObject & { spec: { clusterIP: string } }>(
      "/api/v1/namespaces/default/services/kubernetes",
    );
    const objects = policies.map((spec, n) => ({
      metadata: { name: `own-${n}` },
      spec: JSON.parse(JSON.stringify(spec).replace("SERVICE", service.spec.clusterIP)) as object,
    }));
    const own = ours.length === 0 ? [] : [networkPolicyObject({ namespace, release: "openbao" }, ours)];
    for (const object of [...objects, ...own])
      await kube.create(policiesPath("NetworkPolicy", namespace), object);
    if (server !== undefined) return;
    await kube.waitFor<KubeObject & { status?: { readyReplicas?: number } }>(
      `/apis/apps/v1/namespaces/${namespace}/statefulsets`,
      "openbao",
      (set) => set?.status?.readyReplicas === 1,
      { what: "the server to run", timeoutSeconds: SECONDS },
    );
  }

  async function run(namespace: string, one: Case): Promise<void> {
    await install(namespace, one);
    const settings = {
      namespace,
      replicas: one.replicas,
      delivery: "external" as const,
      podTimeoutSeconds: SECONDS,
    };
    const config = configOf({ ...settings, stage: "network", readTimeoutSeconds: 60 });
    const bao = (pod: string) => openBaoInPod(kube, config, pod);
    const state = await readClusterState(config, {
      kube,
      openBao: bao,
      provenServer: async (pod) => bao(pod),
      retryMs: 0,
    });
    const { rows } = evaluate({ ok: true, config }, config, state).report;
    for (const [id, expected] of Object.entries(one.gate)) {
      const row = rows.find(({ check }) => check.id === id);
      assert.match(`${row?.outcome}: ${row?.judgement.found}`, expected);
    }
    if (one.step === undefined) return;
    // Two probe pods show the same as three, in less time.
    const context = new StepFixture("network-probe").with({
      ...settings,
      replicas: Math.min(one.replicas, 2),
    });
    const journal = new Journal(kube, namespace, "tester");
    const result = await runPhases(networkProbe, { ...context, kube, journal, bao }).then(
      ({ result, observed }) => {
        const { connections, enforced, named, api } = observed as {
          enforced: number;
          connections: number;
          named: string[];
          api: string[];
        };
        return `${result}: ${connections} connections, ${named.length} named, ${api.length} api, ${enforced} enforced`;
      },
      (error: Error) => error.message,
    );
    assert.match(result, one.step);
    await until("Kubernetes to delete the probes' policies", SECONDS, async () => {
      const left = await kube.list(policiesPath("NetworkPolicy", namespace), { labelSelector: PROBE_LABEL });
      return left.length === 0 ? { value: true } : { seen: `${left.length} left` };
    });
  }
});
