import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import type { V1Pod, V1StatefulSet } from "@kubernetes/client-node";
import { KubeError } from "../../../../components/cluster/kubeClient.ts";
import { selectorMatchesLabels } from "../../../../components/cluster/selector.ts";
import { networkPolicyObject } from "../../../../components/cluster/raftPolicyObjects.ts";
import { remedyOf, remedyText } from "../../../../components/config/remedy.ts";
import type { ProbeAccess } from "../../../../components/steps/network/probeAccess.ts";
import { readProbe, startProbes } from "../../../../components/steps/network/probeRun.ts";
import { probeClient, probePods } from "../../../../components/jobs/probePods.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { networkProbe } from "../../../../components/steps/network/networkProbe.ts";
import { StepFixture, STATEFUL_SET, PODS, oneNode } from "../../../support/fixtures/stepContext.ts";
import { LABELS, node, statefulSet } from "../../../support/fixtures/workloadObjects.ts";
import { tempFolder } from "../../../support/tempFolder.ts";
import { PLACE } from "../../../support/printed.ts";
import { ALL_CLOSED, ALL_OPEN, API_CLOSED } from "./probeLogs.ts";
import { rejection } from "../../../support/refuses.ts";

const SET = statefulSet(1) as never;
const NAME = "http://openbao-0.openbao-internal:8200";

describe("the wait for the probe pods", () => {
  it("lasts up to podTimeoutSeconds, because a node may have to pull the image first", async () => {
    const { kube, context } = new StepFixture("network-probe");
    const waits: (number | undefined)[] = [];
    kube.waitFor = (_path, _name, _ready, options) => {
      waits.push(options?.timeoutSeconds);
      return Promise.resolve(undefined);
    };
    const probes = probePods(SET, [node(0), node(1)], 2);
    await startProbes({ ...context, input: { ...context.input, podTimeoutSeconds: 1234 } }, probes);
    assert.deepEqual(waits, [1234, 1234]);
  });
});

describe("a network probe whose pods do not start", () => {
  it("removes all of its pods, because policies and the user's Services could take them for servers (I42)", async () => {
    const { kube, context } = new StepFixture("network-probe");
    kube.put(STATEFUL_SET, statefulSet(1));
    for (const n of [0, 1, 2]) kube.put(`/api/v1/nodes/node-${n}`, node(n));
    kube.waitFor = () => Promise.reject(new KubeError("waited 1 s for probe pod", 0, "Timeout"));
    await assert.rejects(runPhases(networkProbe, context), { reason: "Timeout" });
    const made = kube.writesTo(PODS).length;
    const left = [0, 1, 2].filter((n) => kube.peek(`${PODS}/openbao-raft-probe-${n}`) !== undefined);
    assert.deepEqual([made, left], [3, []]);
  });
});

describe("the pods of the probe", () => {
  async function started(): Promise<V1Pod[]> {
    const { kube, context } = new StepFixture("network-probe");
    kube.put(STATEFUL_SET, statefulSet(1));
    kube.waitFor = (_path, name) =>
      Promise.resolve({ status: { podIP: `10.0.0.${String(name).at(-1)}` } } as never);
    await startProbes(context, probePods(SET, [node(0), node(1), node(2)], 3));
    return kube.writes.map(({ body }) => body as V1Pod);
  }

  it("are selected by the servers' NetworkPolicy, but not by the chart's Services, which would send clients to them (H4)", async () => {
    const pods = await started();
    assert.equal(pods.length, 6);
    const policy = networkPolicyObject({ namespace: "openbao", release: "openbao" }, ["Ingress", "Egress"]);
    for (const { metadata } of pods) {
      assert.equal(
        selectorMatchesLabels(policy.spec.podSelector, metadata?.labels ?? {}),
        true,
        metadata?.name,
      );
      // Every Service of the chart selects these labels, and with publishNotReadyAddresses it ignores
      // readiness.
      assert.equal(
        selectorMatchesLabels({ matchLabels: LABELS }, metadata?.labels ?? {}),
        false,
        metadata?.name,
      );
    }
  });

  it("connect to the server through its service mesh, but bypass the mesh for each other's addresses, which strict mTLS would refuse", async () => {
    const set = structuredClone(SET) as unknown as V1StatefulSet;
    const past = "traffic.sidecar.istio.io/excludeOutboundIPRanges";
    const own = { "sidecar.istio.io/inject": "true", [past]: "10.9.0.0/16" };
    set.spec!.template.metadata!.annotations = { ...own, "backup.velero.io/backup-volumes": "data" };
    set.spec!.template.metadata!.labels!["sidecar.istio.io/inject"] = "true";
    const { labels, annotations } = probePods(set, [node(0)], 1)[0]!.pod.metadata!;
    assert.deepEqual(
      [labels, annotations].map((one) => one?.["sidecar.istio.io/inject"]),
      ["false", "false"],
    );
    const targets = ["10.0.0.1:8200", "10.0.0.1:8201", "[fd00::2]:8200"];
    assert.deepEqual(probeClient(set, 0, "node-0", { targets }).metadata?.annotations, {
      ...own,
      [past]: "10.9.0.0/16,10.0.0.1/32,fd00::2/128",
    });
  });

  it("use the server's hostAliases, and the node's DNS if the server uses hostNetwork (F49)", () => {
    const set = structuredClone(SET) as unknown as V1StatefulSet;
    const hostAliases = [{ ip: "10.1.1.1", hostnames: ["kms"] }];
    Object.assign(set.spec!.template.spec!, { hostNetwork: true, dnsPolicy: "ClusterFirst", hostAliases });
    const { spec } = probeClient(set, 0, "node-0", { targets: [] });
    assert.deepEqual(
      [spec?.dnsPolicy, spec?.hostAliases, spec?.hostNetwork],
      ["Default", hostAliases, undefined],
    );
  });

  it("count as finished once their own container has ended, even if a proxy sidecar still runs", async () => {
    const { kube, context } = new StepFixture("network-probe");
    const containerStatuses = [
      { name: "linkerd-proxy", state: { running: {} } },
      { name: "probe", state: { terminated: { exitCode: 0 } } },
    ];
    kube.put("/api/v1/namespaces/openbao/pods/client", {
      metadata: { name: "client", labels: { "openbao-raft-migration/probe": "client" } },
      spec: { nodeName: "node-0" },
      status: { phase: "Running", containerStatuses },
    });
    kube.text = (_path, query) =>
      Promise.resolve(query?.["container"] === "probe" ? ALL_OPEN : "of the proxy");
    assert.equal((await readProbe(context)).open, 2);
  });

  it("have a readiness gate that is never met, so that no Service of the user sends clients to them (I7)", async () => {
    for (const { metadata, spec } of await started())
      assert.deepEqual(
        spec?.readinessGates,
        [{ conditionType: "openbao-raft-migration/probe" }],
        metadata?.name,
      );
  });

  it("count as started once their containers are ready, although the pod itself is not Ready", async () => {
    const { kube, context } = new StepFixture("network-probe");
    const conditions = (up: string) => [
      { type: "ContainersReady", status: up },
      { type: "Ready", status: "False" },
    ];
    const seen: boolean[] = [];
    kube.waitFor = (_path, _name, isUp) => {
      for (const up of ["False", "True"])
        seen.push(isUp({ status: { conditions: conditions(up) } } as never));
      return Promise.resolve(undefined);
    };
    await startProbes(context, probePods(SET, [node(0)], 1));
    assert.deepEqual(seen, [false, true]);
  });

  it("connect to every other node on both ports, so that every pair is tested in both directions (F44)", async () => {
    const dialled = (await started())
      .filter(({ metadata }) => metadata?.name?.includes("client"))
      .map(({ spec }) => spec?.containers[0]?.env?.find(({ name }) => name === "PROBE_TARGETS")?.value);
    assert.deepEqual(dialled, [
      "10.0.0.1:8200 10.0.0.1:8201 10.0.0.2:8200 10.0.0.2:8201",
      "10.0.0.0:8200 10.0.0.0:8201 10.0.0.2:8200 10.0.0.2:8201",
      "10.0.0.0:8200 10.0.0.0:8201 10.0.0.1:8200 10.0.0.1:8201",
    ]);
  });
});

describe("the nodes of the probe", () => {
  it("are those that are ready and schedulable, and that match the server's nodeSelector and tolerations (I42)", () => {
    const nodes = [0, 1, 2, 3, 4, 5].map((n) => node(n) as Record<string, Record<string, unknown>>);
    nodes[0]!["status"] = { conditions: [{ type: "Ready", status: "False" }] };
    nodes[1]!["spec"] = { unschedulable: true };
    nodes[2]!["spec"] = { taints: [{ key: "gpu", value: "", effect: "NoSchedule" }] };
    nodes[3]!["spec"] = { taints: [{ key: "vault", value: "", effect: "NoSchedule" }] };
    for (const n of [3, 4]) Object.assign(nodes[n]!["metadata"]!["labels"] as object, { pool: "vault" });
    const set = structuredClone(SET) as { spec: { template: { spec: object } } };
    Object.assign(set.spec.template.spec, {
      tolerations: [{ key: "vault", operator: "Exists" }],
      nodeSelector: { pool: "vault" },
    });
    assert.deepEqual(
      probePods(set as never, nodes, 3).map((probe) => probe.node),
      ["node-3", "node-4", "node-3"],
    );
  });
});

describe("the probe's client, run by a real shell", () => {
  let dir: string;
  beforeEach(() => {
    dir = tempFolder("probe");
    writeFileSync(join(dir, "ca.crt"), "CA");
  });

  /** @param bao the `case` branches of a fake bao, which has its address in $2 */
  function run(bao: string, pod: V1Pod, api = "10.96.0.1", seconds = 0): string[] {
    writeFileSync(
      join(dir, "bao"),
      `#!/bin/sh\necho "$*" >> ${dir}/calls\ncase "$2" in\n${bao}\nesac\nexit 1\n`,
      { mode: 0o755 },
    );
    const container = pod.spec!.containers[0]!;
    const env = Object.fromEntries((container.env ?? []).map(({ name, value }) => [name, value]));
    const [file = "", ...args] = container.command ?? [];
    const done = spawnSync(file, args, {
      env: {
        ...env,
        PROBE_API_CA: join(dir, "ca.crt"),
        PROBE_SECONDS: String(seconds),
        KUBERNETES_SERVICE_HOST: api,
        KUBERNETES_SERVICE_PORT: "443",
        PATH: [dir, process.env["PATH"]].join(delimiter),
      },
      encoding: "utf8",
    });
    assert.equal(done.status, 0, done.stderr);
    return done.stdout.trim().split("\n");
  }

  const client = (url = NAME) =>
    probeClient(SET, 0, "node-0", { targets: ["10.0.0.1:8200", "10.0.0.1:8201"], server: { url } });
  const API_ANSWERS = `*https://*) echo 'Error checking seal status: Error making API request.

URL: GET https://10.96.0.1:443/v1/sys/seal-status
Code: 403. Raw Message:

{"kind":"Status"}' >&2; exit 1;;`;

  it("reports each port as open or blocked, and counts any HTTP status from the API server as reachable (I10)", () => {
    const bao = `*:8200) exit 2;;\n${API_ANSWERS}`;
    assert.deepEqual(run(bao, client()), [
      "open 10.0.0.1:8200",
      "blocked 10.0.0.1:8201",
      `named ${NAME}`,
      "api-open https://10.96.0.1:443",
      "complete",
    ]);
  });

  it("retries during one grace period for all addresses before it reports a port as blocked (F44)", () => {
    run("*) ;;", client(), "10.96.0.1", 1);
    const tried = readFileSync(join(dir, "calls"), "utf8").match(/:\d+$/gm) ?? [];
    assert.deepEqual(tried.slice(-3), [":8200", ":8201", ":8200"]);
    const late = `*) [ -e ${dir}/late ] && exit 2; : > ${dir}/late;;`;
    assert.equal(run(late, client(), "10.96.0.1", 20)[0], "open 10.0.0.1:8200");
  });

  it("waits for the policies to be enforced before it tests, and continues if they never are (I10)", () => {
    const pod = probeClient(SET, 0, "node-0", { targets: [], canaries: ["10.0.0.1:18220"] });
    assert.deepEqual([pod.spec?.initContainers?.length, client().spec?.initContainers], [1, undefined]);
    const late = `*:18220) [ -e ${dir}/late ] || { : > ${dir}/late; exit 2; };;\n*) exit 2;;`;
    const rest = ["api-open https://10.96.0.1:443", "complete"];
    assert.deepEqual(run(late, pod, "10.96.0.1", 20), ["enforced 10.0.0.1:18220", ...rest]);
    assert.deepEqual(run("*) exit 2;;", pod), rest);
  });

  it("reports why the server's DNS name or the API server does not answer (F49, I10)", () => {
    const bao = `*openbao-0*) printf 'dial tcp:\\nlookup openbao-0: no such host' >&2; exit 1;;
*https*) echo 'dial tcp [fd00::1]:443: i/o timeout' >&2; exit 1;;
*) exit 0;;`;
    assert.deepEqual(run(bao, client(), "fd00::1").slice(2), [
      `unnamed ${NAME} dial tcp: lookup openbao-0: no such host`,
      "api-closed https://[fd00::1]:443 dial tcp [fd00::1]:443: i/o timeout",
      "complete",
    ]);
  });

  it("tests DNS with the API server's name if it has no server name to connect to (F49)", () => {
    const pod = probeClient(SET, 0, "node-0", { targets: [], needsDns: true });
    assert.equal(run(API_ANSWERS, pod)[0], "named https://kubernetes.default.svc:443");
    assert.match(run("*) ;;", pod)[0] ?? "", /^unnamed /);
  });

  it("verifies a TLS listener with the configured CA and server name, and mounts the CA's Secret (F61)", () => {
    const tls = { serverName: "bao.example", caSecret: "bao-ca", caKey: "tls.crt" };
    const pod = probeClient(SET, 0, "node-0", { targets: [], server: { url: NAME, tls } });
    assert.deepEqual(run(`*) exit 0;;`, pod)[0], `named ${NAME}`);
    const calls = spawnSync("head", ["-1", join(dir, "calls")], { encoding: "utf8" }).stdout.trim();
    assert.equal(calls, `status -address=${NAME} -ca-cert=/tls/ca.crt -tls-server-name=bao.example`);
    const secret = pod.spec!.volumes!.find(({ name }) => name === "tls")!.secret;
    assert.deepEqual(secret, { secretName: "bao-ca", items: [{ key: "tls.crt", path: "ca.crt" }] });
    assert.equal(pod.spec!.automountServiceAccountToken, false);
  });
});

describe("the evaluation of the network probe", () => {
  const TESTED: ProbeAccess = {
    added: [],
    awaited: [],
    isAmbient: false,
    testsEgress: true,
    reachesServer: true,
    restricting: [],
    ours: [],
  };

  function logged(log: string, step = new StepFixture("network-probe")): StepFixture {
    const labels = { "openbao-raft-migration/probe": "client" };
    step.kube
      .put(`${PODS}/openbao-raft-probe-client-0`, {
        metadata: { labels },
        spec: { nodeName: "node-0" },
        status: { phase: "Succeeded" },
      })
      .answer("text", /probe-client-0\/log$/, () => log);
    return step;
  }
  const verify = (step: StepFixture, access: Partial<ProbeAccess> = {}) =>
    networkProbe.verify(step.context, { ...TESTED, ...access });

  it("records the nodes from which the server's DNS name and the API server answered", async () => {
    const found = await verify(logged(ALL_OPEN));
    assert.deepEqual(found, {
      connections: 2,
      enforced: 0,
      nodes: ["node-0"],
      named: ["node-0"],
      api: ["node-0"],
    });
  });

  it("reports blocked ports, DNS and the API server together in one refusal (F44, F49, I10)", async () => {
    const error = await rejection(verify(logged(ALL_CLOSED)));
    for (const part of [
      /port 8201.*\[F44\]/,
      /node-0 -> http:\/\/openbao-0.openbao-internal:8200: context deadline exceeded.*\[F49\]/,
      /node-0 -> https:\/\/[\d.]+:443: context deadline exceeded.*\[I10\]/,
    ])
      assert.match(error.message, part);
  });

  it("names port 15008 in Istio's ambient mode (F44)", async () => {
    const error = await rejection(verify(logged(ALL_CLOSED), { isAmbient: true }));
    assert.match(remedyText(remedyOf(error), PLACE), /15008/);
  });

  it("refuses a log that lacks any one result", async () => {
    for (const result of [/^open .*$/gm, /^named .*$/m, /^api-open .*$/m, /^complete$/m])
      await assert.rejects(verify(logged(ALL_OPEN.replace(result, ""))), /on node-0 did not finish/);
  });

  it("requires only the API server to be reachable if there is one Raft node (I10)", async () => {
    const log = ALL_OPEN.replace(/^(open|named) .*\n/gm, "");
    assert.deepEqual((await verify(logged(log, oneNode("network-probe"))))["api"], ["node-0"]);
    await assert.rejects(verify(logged(API_CLOSED, oneNode("network-probe"))), /\[I10\]$/);
  });

  it("prints the rule that the user's policy lacks, and the command that deletes the policy openbao-raft", async () => {
    const policy = (name: string) => [{ kind: "NetworkPolicy" as const, name, specs: [] }];
    const access = { restricting: policy("keep-inside"), ours: policy("openbao-raft") };
    const error = await rejection(verify(logged(API_CLOSED, oneNode("network-probe")), access));
    assert.match(
      remedyText(remedyOf(error), PLACE),
      /NetworkPolicy keep-inside.*\n {2}- ports: .*port: 6443[^]*delete networkpolicy openbao-raft/,
    );
  });

  it("does not record DNS and the API server as tested if the probes lack the server's policies, and says so", async () => {
    const step = logged(ALL_OPEN);
    const { named, api } = await verify(step, { testsEgress: false });
    assert.deepEqual([named, api], [[], []]);
    assert.match(step.said.join(), /the API server and DNS are not tested/);
    await assert.rejects(verify(logged(ALL_CLOSED), { testsEgress: false }), /\[F44\]$/);
  });
});
