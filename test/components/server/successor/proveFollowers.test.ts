import assert from "node:assert/strict";
import type { V1Pod } from "@kubernetes/client-node";
import { proveFollowers } from "../../../../components/server/successor/proveFollowers.ts";
import { pause } from "../../../../components/steps/cutover/pause.ts";
import { answerStartTests, created, isBesideProof, isStartTest } from "../../../support/fakes/startTests.ts";
import { OLD_VALUES } from "../../../support/fixtures/rollbackFixture.ts";
import { PODS, STATEFUL_SET, StepFixture } from "../../../support/fixtures/stepContext.ts";
import { node } from "../../../support/fixtures/workloadObjects.ts";
import { refuses } from "../../../support/refuses.ts";
import { simulateTime } from "../../../support/simulatedTime.ts";

const labels = { component: "server" };
const apart = [{ topologyKey: "kubernetes.io/hostname", labelSelector: { matchLabels: labels } }];
const FULL = {
  conditions: [
    {
      reason: "Unschedulable",
      message:
        "0/3 nodes are available: 1 Insufficient memory, 2 node(s) didn't satisfy plugin(s) [NodeAffinity]. preemption: none",
    },
  ],
};

function allowedNodes({ spec }: V1Pod): string[] {
  const { nodeSelectorTerms } = spec!.affinity!.nodeAffinity!.requiredDuringSchedulingIgnoredDuringExecution!;
  return nodeSelectorTerms.flatMap(({ matchFields }) => matchFields![0]!.values!);
}

/** One server on the first of three nodes. The scheduler takes the last node that a test pod allows. */
function cluster(statusOf: (pod: V1Pod) => object = created): StepFixture {
  const fixture = new StepFixture("pause").release(OLD_VALUES);
  const spec = {
    affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: apart } },
    containers: [{ name: "openbao", resources: { requests: { memory: "1Gi" } } }],
  };
  fixture.kube.patch(STATEFUL_SET, { spec: { template: { metadata: { labels }, spec } } });
  for (const n of [1, 2, 3]) fixture.kube.put(`/api/v1/nodes/node-${n}`, node(n));
  answerStartTests(fixture.kube, statusOf, (pod) =>
    statusOf(pod) === FULL ? undefined : allowedNodes(pod).at(-1),
  );
  return fixture;
}

const testPods = ({ kube }: StepFixture) =>
  kube.writes.filter((one) => one.verb === "create" && isStartTest(one)).map(({ body }) => body as V1Pod);
const secondIsFull = (pod: V1Pod) => (pod.metadata!.name!.endsWith("-2") ? FULL : created(pod));

const OF_KARPENTER = { metadata: { labels: { "karpenter.sh/nodepool": "default" } } };

describe("the proof that the followers can start (hazard I42)", () => {
  simulateTime();

  it("starts a test pod with each follower's full requests, on the nodes that no other server takes", async () => {
    const fixture = cluster();
    await proveFollowers(fixture.context);
    assert.deepEqual(testPods(fixture).map(allowedNodes), [["node-2", "node-3"], ["node-2"]]);
    for (const { spec } of testPods(fixture))
      assert.equal(Number(spec!.containers[0]!.resources!.requests!["memory"]), 2 ** 30);
    assert.equal((await fixture.kube.list(PODS)).length, 1);
  });

  it("makes step pause refuse before it changes anything if no node has room for a follower", async () => {
    const fixture = cluster(secondIsFull);
    await refuses(
      pause.act(fixture.context),
      "I42",
      /no node for openbao-2: 1 Insufficient memory \(tried on node-2\)[^]*replicas 1/,
    );
    assert.deepEqual(fixture.kube.writes.filter(isBesideProof), []);
  });

  for (const [autoscaler, path, object] of [
    ["Karpenter", "/api/v1/nodes/node-1", OF_KARPENTER],
    ["the Cluster Autoscaler", "/api/v1/namespaces/kube-system/configmaps/cluster-autoscaler-status", {}],
  ] as const)
    it(`only warns if no node has room for a follower, but ${autoscaler} can add one`, async () => {
      const fixture = cluster(secondIsFull);
      fixture.kube.patch(path, object);
      await proveFollowers(fixture.context);
      assert.match(
        fixture.said.join(),
        new RegExp(`no node has room for openbao-2 now, so ${autoscaler} has`),
      );
    });

  it("refuses if a kubelet rejects a follower, because a new node would do so too", async () => {
    const fixture = cluster(() => ({ phase: "Failed", reason: "SysctlForbidden", message: "rejected" }));
    fixture.kube.patch("/api/v1/nodes/node-2", OF_KARPENTER);
    await refuses(proveFollowers(fixture.context), "I42", /SysctlForbidden/);
  });

  it("starts no test pod for a single replica, or with a waiver", async () => {
    const fixture = cluster(secondIsFull);
    for (const input of [{ replicas: 1 }, { followerNodesWaived: true }, { nextStartWaived: true }])
      await proveFollowers(fixture.with(input));
    assert.deepEqual(testPods(fixture), []);
  });

  it("starts no test pod for a follower that is already running", async () => {
    const fixture = cluster();
    fixture.kube.put(`${PODS}/openbao-1`, { metadata: { labels }, spec: { nodeName: "node-2" } });
    await proveFollowers(fixture.context);
    assert.deepEqual(testPods(fixture).map(allowedNodes), [["node-3"]]);
  });
});
