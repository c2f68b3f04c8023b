import assert from "node:assert/strict";
import type { V1Service } from "@kubernetes/client-node";
import { kubectl } from "../../../../components/config/commands.ts";
import { commandsOf, remedyOf } from "../../../../components/config/remedy.ts";
import { rejection } from "../../../support/refuses.ts";
import { failoverDrill } from "../../../../components/steps/verify/failoverDrill.ts";
import { leaderAfterElection } from "../../../../components/server/leader.ts";
import { fakeServer, type FakePeer, intercepted } from "../../../support/fakes/fakeOpenBao.ts";
import { SERVER_LABELS, StepFixture, oneNode } from "../../../support/fixtures/stepContext.ts";
import { prints } from "../../../support/printed.ts";
import { simulateTime } from "../../../support/simulatedTime.ts";

const PODS = ["openbao-0", "openbao-1", "openbao-2"];

/** Three nodes that openbao-1 leads. After each step-down, the next of `winners` wins the election. */
function cluster(...winners: string[]) {
  const fixture = new StepFixture("failover-drill").statefulSet(3).rendered("raft");
  const { servers, context } = fixture;
  const peers: FakePeer[] = PODS.map((pod) => ({ node_id: pod, address: pod, leader: false, voter: true }));
  for (const pod of PODS)
    servers[pod] = { ...fakeServer("raft", "test-token"), isLeader: pod === "openbao-1", peers };
  const asked: string[] = [];
  const withStepDown = intercepted(context, ({ pod, path }) => {
    if (path !== "/v1/sys/step-down") return undefined;
    asked.push(pod);
    servers[pod]!.isLeader = false;
    setTimeout(() => (servers[winners[asked.length - 1] ?? pod]!.isLeader = true), 300);
    return { status: 204, body: {} };
  });
  return { context: { ...context, bao: withStepDown }, asked, kube: fixture.kube, servers };
}

describe("the failover drill (F70)", () => {
  simulateTime();

  it("asks the leader to step down, and ends when another node leads", async () => {
    const { context, asked } = cluster("openbao-2");
    const drill = await failoverDrill.act(context);
    assert.deepEqual(asked, ["openbao-1"]);
    const { from, to, attempts } = await failoverDrill.verify(context, drill);
    assert.deepEqual([from, to, attempts], ["openbao-1", "openbao-2", 1]);
  });

  it("lets the leader step down only once the Service has stopped sending clients to the standbys", async () => {
    const { context, kube } = cluster("openbao-2");
    const service = "/api/v1/namespaces/openbao/services/openbao";
    const slice = "/apis/discovery.k8s.io/v1/namespaces/openbao/endpointslices/openbao";
    const setEndpoints = (pods: readonly string[]) =>
      kube.put(slice, {
        metadata: { labels: { "kubernetes.io/service-name": "openbao" } },
        endpoints: pods.map((name) => ({ targetRef: { name } })),
      });
    kube.put(service, { metadata: { name: "openbao" }, spec: { selector: SERVER_LABELS } });
    kube.put("/api/v1/namespaces/openbao/pods/openbao-1", {
      metadata: { labels: { ...SERVER_LABELS, "openbao-active": "true" } },
    });
    setEndpoints(PODS);
    let narrowedAt = Infinity;
    kube.onWrite(({ path }) => {
      if (path !== service || narrowedAt !== Infinity) return;
      setTimeout(() => {
        setEndpoints(["openbao-1"]);
        narrowedAt = performance.now();
      }, 500);
    });
    let steppedDownAt = 0;
    const bao = intercepted(context, ({ path }) => {
      if (path === "/v1/sys/step-down") steppedDownAt = performance.now();
    });
    await failoverDrill.act({ ...context, bao });
    assert.ok(
      steppedDownAt - narrowedAt >= 2000,
      `${steppedDownAt - narrowedAt} ms after the endpoints changed`,
    );
    assert.deepEqual(kube.peek<V1Service>(service)?.spec?.selector, SERVER_LABELS);
  });

  it("repeats the step-down if the same node is elected again", async () => {
    const { context, asked } = cluster("openbao-1", "openbao-0");
    const drill = await failoverDrill.act(context);
    assert.deepEqual(asked, ["openbao-1", "openbao-1"]);
    const { to, attempts } = await failoverDrill.verify(context, drill);
    assert.deepEqual([to, attempts], ["openbao-0", 2]);
  });

  it("refuses when no other node ever takes over", async () => {
    const { context, asked } = cluster();
    await assert.rejects(Promise.resolve(failoverDrill.act(context)), {
      name: "Refused",
      message: /the leader was asked to step down 3 times, but openbao-1 was elected again/,
    });
    assert.equal(asked.length, 3);
  });

  it("waits for a sealed node instead of counting it as a second cluster, but refuses a different cluster id (I28, F1)", async () => {
    const { context, servers } = cluster();
    const { seal } = servers["openbao-2"]!;
    servers["openbao-2"]!.seal = { ...seal, sealed: true, cluster_id: undefined };
    const stays = prints(
      /for openbao-2 to be unsealed[^]*\n {2}kubectl --context eu -n openbao exec -it openbao-2 -- bao operator unseal/,
    );
    await assert.rejects(Promise.resolve(failoverDrill.verify(context, {})), stays);
    setTimeout(() => (servers["openbao-2"]!.seal = seal), 300);
    assert.equal((await failoverDrill.verify(context, {}))["clusterId"], seal["cluster_id"]);
    servers["openbao-2"]!.seal = { ...seal, cluster_id: "another" };
    await assert.rejects(Promise.resolve(failoverDrill.verify(context, {})), /2 cluster ids .*\[I28\]/);
  });

  it("advises deleting the pod of a leader whose log shows two unseals, because such a leader never steps down", async () => {
    const { context, kube } = cluster();
    const start = "core: vault is unsealed\n";
    kube.answer("text", "/api/v1/namespaces/openbao/pods/openbao-1/log", () => start + start);
    const error = await rejection(Promise.resolve(failoverDrill.act(context)));
    assert.deepEqual(commandsOf(remedyOf(error)), [kubectl(["delete", "pod", "openbao-1"])]);
  });
});

describe("a leader election that is in progress before the failover drill", () => {
  simulateTime();

  it("is waited for, so a moment without an active node causes no refusal (I28)", async () => {
    const fixture = new StepFixture("failover-drill").onRaft();
    const server = fixture.servers["openbao-0"]!;
    server.isLeader = false;
    setTimeout(() => (server.isLeader = true), 50);
    const seen = await failoverDrill.observe(fixture.context);
    assert.deepEqual(seen, { state: "todo", observed: { leader: "openbao-0" } });
  });

  it("is not waited for beyond the time limit", async () => {
    const { context } = new StepFixture("failover-drill");
    const input = { ...context.input, podTimeoutSeconds: 0 };
    assert.equal(await leaderAfterElection({ ...context, input }, ["openbao-0"]), undefined);
  });
});

describe("a migration that ends with one node", () => {
  simulateTime();

  it("skips the failover drill, because no other node could take over", async () => {
    const one = oneNode("failover-drill");
    const { observed } = await one.run({ ...failoverDrill, needsPause: false });
    assert.equal(observed["voters"], 1);
    assert.match(one.said.join(), /skipping the failover test/);
  });
});
