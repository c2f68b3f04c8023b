import assert from "node:assert/strict";
import type { V1Pod } from "@kubernetes/client-node";
import type { KubeObject } from "../../../../components/cluster/kubeObject.ts";
import { networkProbe } from "../../../../components/steps/network/networkProbe.ts";
import { KubeError } from "../../../../components/cluster/kubeClient.ts";
import { removeProbes } from "../../../../components/steps/network/probeRun.ts";
import { StepFixture, STATEFUL_SET, PODS } from "../../../support/fixtures/stepContext.ts";
import { node, statefulSet, waits } from "../../../support/fixtures/workloadObjects.ts";

const SCALE = /\/scale$/;

/** The network between three nodes. A test can change it between two runs. */
interface Network {
  /** True where a packet from one node to `port` of another is dropped. */
  drops: (from: string, to: string, port: string) => boolean;
  resolves: boolean;
}

/** Three nodes, openbao-0 on the first. The probes come up at once, and each client finds what the network lets through. */
function cluster(network: Network): StepFixture {
  const fixture = new StepFixture("network-probe");
  const { kube } = fixture;
  kube.put(STATEFUL_SET, statefulSet(1));
  for (const n of [0, 1, 2]) kube.put(`/api/v1/nodes/node-${n}`, node(n));
  kube.put(`${PODS}/openbao-0`, { status: { conditions: [{ type: "Ready", status: "True" }] } });
  kube.onWrite(({ verb, body }) => {
    if (verb !== "create") return;
    const pod = body as V1Pod & KubeObject & Record<string, unknown>;
    const name = pod.metadata!.name!;
    if (!name.startsWith("openbao-raft-probe")) return;
    const own = name.at(-1)!;
    const conditions = [{ type: "ContainersReady", status: "True" }];
    const phase = name.includes("client") ? "Succeeded" : "Running";
    kube.put(`${PODS}/${name}`, {
      ...pod,
      spec: { ...pod.spec, nodeName: `node-${own}` },
      status: { phase, podIP: `10.0.0.${own}`, conditions },
    });
    const env = pod.spec!.containers[0]!.env ?? [];
    const valueOf = (key: string) => env.find((one) => one.name === key)?.value ?? "";
    const found = valueOf("PROBE_TARGETS")
      .split(" ")
      .map((target) => {
        const [, to = "", port = ""] = /(\d):(\d+)$/.exec(target) ?? [];
        return `${network.drops(own, to, port) ? "blocked" : "open"} ${target}`;
      });
    const named = network.resolves ? "named" : "unnamed";
    const said = [
      ...found,
      `${named} ${valueOf("PROBE_NAME")}`,
      "api-open https://10.96.0.1:443",
      "complete",
    ].join("\n");
    kube.answer("text", `${PODS}/${name}/log`, () => said);
  });
  return fixture;
}

describe("step network-probe, when a changed timeout makes it run again", () => {
  /**
   * Returns a server that was stopped for the migration after a probe of three nodes, one of which has since
   * failed.
   */
  async function stopped(): Promise<StepFixture> {
    const fixture = cluster({ drops: () => false, resolves: true });
    await fixture.run(networkProbe);
    fixture.release({}, true).stopped();
    fixture.kube.put("/api/v1/nodes/node-2", { ...node(2), status: {} }).writes.length = 0;
    return fixture;
  }

  it("reuses its earlier result while the server is stopped, so that a failed node does not prolong the outage (I42)", async () => {
    const fixture = await stopped();
    const { result, observed } = await fixture.run(networkProbe);
    assert.deepEqual([result, observed["connections"], fixture.kube.writes], ["already-done", 12, []]);
  });

  it("probes again if the server is running, or if more replicas are configured than it has probed (I42)", async () => {
    const more = (await stopped()).context;
    const input = { ...more.input, replicas: 5 };
    assert.equal((await networkProbe.observe({ ...more, input })).state, "todo");
    const serving = (await stopped()).statefulSet(1).pod0("rev-1");
    assert.equal((await networkProbe.observe(serving.context)).state, "todo");
  });
});

describe("a pool with fewer nodes than servers (I42)", () => {
  it("is probed on the nodes that it has, because servers may share a node and the pool may grow", async () => {
    const fixture = cluster({ drops: () => false, resolves: true });
    for (const n of [1, 2]) fixture.kube.drop(`/api/v1/nodes/node-${n}`);
    const { observed } = await fixture.run(networkProbe);
    const made = fixture.kube.writesTo(PODS).map(({ body }) => body as V1Pod);
    const nodes = new Set(made.map(({ spec }) => spec?.nodeSelector?.["kubernetes.io/hostname"]));
    assert.deepEqual([observed["connections"], [...nodes]], [12, ["node-0"]]);
  });
});

describe("the probe of a server whose listener uses the PROXY protocol", () => {
  function withListener(behavior: string, list: string, metadata: object = {}): StepFixture {
    const fixture = cluster({ drops: () => false, resolves: true });
    const config = `listener "tcp" {
      address = "[::]:8200"
      proxy_protocol_behavior = "${behavior}"
      proxy_protocol_authorized_addrs = "${list}"
    }`;
    fixture.kube.put("/api/v1/namespaces/openbao/configmaps/openbao-config", {
      metadata,
      data: { "extraconfig-from-values.hcl": config },
    });
    return fixture;
  }

  /** Returns the number of probe pods that were told to connect to the running server. */
  function connecting({ kube }: StepFixture): number {
    return kube.writesTo(PODS).filter(({ body }) => JSON.stringify(body).includes("openbao-0.")).length;
  }

  it("connects to the server if it admits every peer", async () => {
    const fixture = withListener("allow_authorized", "192.0.2.0/24");
    await fixture.run(networkProbe);
    assert.equal(connecting(fixture), 3);
  });

  it("refuses without connecting if proxy_protocol_authorized_addrs lacks the addresses of one node's pods", async () => {
    const fixture = withListener("deny_unauthorized", "127.0.0.1,10.0.0.0/31");
    await assert.rejects(fixture.run(networkProbe), { message: /proxy_protocol.* such as 10\.0\.0\.2\./ });
    assert.deepEqual([connecting(fixture), (await fixture.kube.list(PODS)).length], [0, 1]);
  });

  it("passes without connecting if proxy_protocol_authorized_addrs includes the pods' addresses", async () => {
    const fixture = withListener("deny_unauthorized", "127.0.0.1,10.0.0.0/8");
    assert.deepEqual([(await fixture.run(networkProbe)).result, connecting(fixture)], ["done", 0]);
  });

  it("passes without connecting if the server was started with an older config", async () => {
    const managedFields = [{ time: "2099-01-01T00:00:00Z", fieldsV1: { "f:data": {} } }];
    const fixture = withListener("allow_authorized", "192.0.2.0/24", { managedFields });
    assert.deepEqual([(await fixture.run(networkProbe)).result, connecting(fixture)], ["done", 0]);
  });
});

/**
 * Asserts that the step refuses with this message and leaves no probe pod, and that it succeeds once the
 * network is open.
 */
async function holdsThenResumes(network: Network, says: RegExp): Promise<void> {
  const fixture = cluster(network);
  await assert.rejects(fixture.run(networkProbe), { name: "Refused", message: says });
  assert.deepEqual(
    (await fixture.kube.list(PODS)).map(({ metadata }) => metadata?.name),
    ["openbao-0"],
  );
  Object.assign(network, { drops: () => false, resolves: true });
  const { result, observed } = await fixture.run(networkProbe);
  assert.deepEqual([result, observed["connections"]], ["done", 12]);
}

describe("a port that is closed between the nodes", () => {
  for (const [row, port] of [
    ["F44", "8201"],
    ["F45", "8200"],
  ] as const) {
    const into = `node-1 -> node-0 port ${port}; node-2 -> node-0 port ${port}`;
    const out = `node-0 -> node-1 port ${port}; node-0 -> node-2 port ${port}`;
    for (const [direction, drops, found] of [
      ["into one node only", (_from: string, to: string) => to === "0", into],
      ["out of one node only", (from: string) => from === "0", out],
      ["both ways", (from: string, to: string) => from === "0" || to === "0", `${out}; ${into}`],
    ] as const)
      it(`makes step network-probe refuse, with the port and direction, until it is opened, if port ${port} is closed ${direction} (${row})`, () =>
        holdsThenResumes(
          { drops: (from, to, at) => at === port && drops(from, to), resolves: true },
          new RegExp(`between the servers: ${found}\\. Ports`),
        ));
  }
});

describe("the DNS name by which a follower joins", () => {
  it("makes step network-probe refuse while no node resolves it, and lets the step pass once it resolves (F49)", () =>
    holdsThenResumes(
      { drops: () => false, resolves: false },
      /node-0 -> http:\/\/openbao-0\.openbao-internal:8200: no answer; node-1 -> .*\[F49\]$/,
    ));
});

describe("removeProbes", () => {
  const POD = "/api/v1/namespaces/openbao/pods/openbao-raft-probe-0";

  it("succeeds if a probe pod is already gone", async () => {
    const { kube, context } = new StepFixture("network-probe");
    kube.put(POD, { metadata: { labels: { "openbao-raft-migration/probe": "server" } } });
    kube.answer("remove", POD, () => {
      kube.drop(POD);
      throw new KubeError("gone", 404, "NotFound");
    });
    await removeProbes(context);
    assert.equal(kube.peek(POD), undefined);
  });

  it("fails if a probe pod cannot be deleted for another reason", async () => {
    const { kube, context } = new StepFixture("network-probe");
    kube.put(POD, { metadata: { labels: { "openbao-raft-migration/probe": "server" } } });
    kube.fail("remove", POD, 403);
    await assert.rejects(removeProbes(context), { status: 403 });
  });
});

describe("a node that cannot pull the server's image (F39)", () => {
  it("stops stage network with the kubelet's reason, before the server is stopped", async () => {
    const fixture = new StepFixture("network-probe");
    const { kube } = fixture;
    kube.put(STATEFUL_SET, statefulSet(1));
    for (const n of [0, 1, 2]) kube.put(`/api/v1/nodes/node-${n}`, node(n));
    const up = { conditions: [{ type: "ContainersReady", status: "True" }] };
    kube.onWrite(({ verb, body }) => {
      if (verb !== "create") return;
      const { metadata } = body as { metadata: { name: string } };
      const status = metadata.name.endsWith("-1") ? waits("ImagePullBackOff", "no such tag") : up;
      kube.put(`${PODS}/${metadata.name}`, { metadata, status });
    });
    const { image } = (
      statefulSet(1) as { spec: { template: { spec: { containers: { image: string }[] } } } }
    ).spec.template.spec.containers[0]!;
    await assert.rejects(fixture.runAs(networkProbe), /last seen: ImagePullBackOff: no such tag/);
    const probes = kube.writesTo(PODS, "create");
    assert.ok(probes.length === 3 && probes.every(({ body }) => JSON.stringify(body).includes(image)));
    assert.equal(
      kube.writes.some(({ path }) => SCALE.test(path)),
      false,
    );
  });
});
