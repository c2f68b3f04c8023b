import assert from "node:assert/strict";
import { applyReplicas } from "../../../../components/steps/replicas/applyReplicas.ts";
import { StepFixture, STATEFUL_SET, oneNode } from "../../../support/fixtures/stepContext.ts";
import { peer } from "../../../support/fakes/fakeOpenBao.ts";

const BUDGETS = "/apis/policy/v1/namespaces/openbao/poddisruptionbudgets";
const LABELS = { "app.kubernetes.io/name": "openbao", component: "server" };

/** Returns a cluster with three voters and these PodDisruptionBudgets. */
function threeVoters(...budgets: readonly (readonly [name: string, spec: object])[]): StepFixture {
  const fixture = new StepFixture("apply-replicas").onRaft();
  fixture.kube.put(STATEFUL_SET, {
    metadata: { name: "openbao", namespace: "openbao" },
    spec: { replicas: 3, template: { metadata: { labels: LABELS } } },
  });
  fixture.servers["openbao-0"]!.peers = [0, 1, 2].map((n) => peer(n));
  for (const n of [1, 2])
    fixture.servers[`openbao-${n}`] = { ...fixture.servers["openbao-0"]!, isLeader: false };
  for (const [name, spec] of budgets) fixture.kube.put(`${BUDGETS}/${name}`, { metadata: { name }, spec });
  return fixture;
}

const mine = (more: object = {}) => ({ selector: { matchLabels: { component: "server" } }, ...more });
const others = { selector: { matchLabels: { component: "webhook" } } };

describe("step apply-replicas, when it verifies the PodDisruptionBudgets of the server's pods (hazards I37, I36),", () => {
  it("passes if only the chart's budget selects them", async () => {
    const { context } = threeVoters(["openbao", mine({ maxUnavailable: 1 })], ["injector", others]);
    const observed = await applyReplicas.verify(context);
    assert.equal(observed["podDisruptionBudget"], "openbao: maxUnavailable 1");
  });

  it("fails, and names both, if two budgets select them, because no pod could be evicted", async () => {
    const { context } = threeVoters(["openbao", mine({ maxUnavailable: 1 })], ["own", mine()]);
    await assert.rejects(
      applyReplicas.verify(context),
      /2 PodDisruptionBudgets select the server's pods \(openbao, own\), expected one \[I37\]/,
    );
  });

  it("fails if a second budget has an empty selector, which matches every pod", async () => {
    const every = { selector: {}, minAvailable: 1 };
    const fixture = threeVoters(["openbao", mine({ maxUnavailable: 1 })], ["every", every]);
    await assert.rejects(applyReplicas.verify(fixture.context), /\(openbao, every\), expected one \[I37\]/);
  });

  it("fails if no budget selects them, because a drain could evict two voters", async () =>
    assert.rejects(applyReplicas.verify(threeVoters(["injector", others]).context), /0 Pod.*\[I37\]/));

  for (const [spec, found] of [
    [{ maxUnavailable: 0 }, "allows 0 servers to be unavailable at once"],
    [{ maxUnavailable: "0%" }, "allows 0 servers to be unavailable at once"],
    [{ minAvailable: 3 }, "allows 0 servers to be unavailable at once"],
    [{ maxUnavailable: 2 }, "allows 2 servers to be unavailable at once"],
    [{ minAvailable: "20%" }, "allows 2 servers to be unavailable at once"],
    [{}, "does not specify how many servers may be unavailable"],
  ] as const)
    it(`fails if the budget ${found}: ${JSON.stringify(spec)} (F43, F58)`, async () => {
      const { context } = threeVoters(["openbao", mine(spec)]);
      await assert.rejects(applyReplicas.verify(context), (error: Error) =>
        error.message.includes(`"openbao" ${found}, expected 1 to 1 [I36]`),
      );
    });
});

describe("step apply-replicas in a migration to a single node", () => {
  it("leaves the HelmRelease unchanged, and requires no PodDisruptionBudget", async () => {
    const one = oneNode("apply-replicas");
    one.kube.writes.length = 0;
    const { observed } = await one.run({ ...applyReplicas, needsPause: false });
    assert.equal((observed["peers"] as unknown[]).length, 1);
    assert.match(one.said.join(), /^one node was requested, and it runs/);
    assert.deepEqual(
      one.kube.writes.filter(({ path }) => path.includes("helmreleases")),
      [],
    );
  });
});
