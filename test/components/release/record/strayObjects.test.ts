import assert from "node:assert/strict";
import { removeStrayObjects } from "../../../../components/release/record/strayObjects.ts";
import { HelmFixture, STANDALONE } from "../../../support/fixtures/helmFixture.ts";
import { RAFT_VALUES } from "../../../support/fixtures/stepContext.ts";
import { underLease } from "../../../../components/access/underLease.ts";

const SERVICES = "/api/v1/namespaces/openbao/services";
const BUDGET = "/apis/policy/v1/namespaces/openbao/poddisruptionbudgets/openbao";
const service = (name: string) => `apiVersion: v1\nkind: Service\nmetadata:\n  name: ${name}\n`;
const OF_RAFT = [
  `${service("openbao")}spec:\n  selector: { component: server, openbao-active: "true" }\n`,
  ...["openbao-active", "openbao-standby"].map(service),
  "apiVersion: policy/v1\nkind: PodDisruptionBudget\nmetadata:\n  name: openbao\n",
].join("---\n");

/** An upgrade to Raft has failed, and the next one has brought the old values back. */
async function afterFailedUpgrade(values: object = RAFT_VALUES) {
  const fixture = new HelmFixture("rollback-resume", [
    { revision: 5, status: "failed", values, manifest: OF_RAFT },
    {
      revision: 6,
      values: STANDALONE,
      manifest: `${service("openbao")}spec:\n  selector: { component: server }\n`,
    },
  ]);
  const ofHelm = { metadata: { annotations: { "meta.helm.sh/release-name": "openbao" } } };
  fixture.kube
    .put(`${SERVICES}/openbao`, ofHelm)
    .put(`${SERVICES}/openbao-active`, ofHelm)
    .put(BUDGET, ofHelm);
  fixture.kube.put(`${SERVICES}/openbao-standby`, { metadata: { labels: { made: "by hand" } } });
  const context = fixture.context;
  const removed = () => fixture.kube.writes.filter(({ verb }) => verb === "remove").map(({ path }) => path);
  return { kube: fixture.kube, context, said: fixture.said, removed };
}

describe("objects that a failed upgrade to Raft has left behind (F54)", () => {
  it("are removed by the rollback, unless the release still has them or Helm did not create them", async () => {
    const { context, removed } = await afterFailedUpgrade();
    await removeStrayObjects(context);
    await removeStrayObjects(context);
    assert.deepEqual(removed(), [`${SERVICES}/openbao-active`, BUDGET]);
  });

  it("include leftover fields, so the rollback removes the leader label from a Service's selector", async () => {
    const { kube, context } = await afterFailedUpgrade();
    await removeStrayObjects(context);
    const patches = kube.writes
      .filter(({ verb }) => verb === "mergePatch")
      .map(({ path, body }) => [path, body]);
    assert.deepEqual(patches, [[`${SERVICES}/openbao`, { spec: { selector: { "openbao-active": null } } }]]);
  });

  it("do not include the objects of a failed upgrade that was the user's own", async () => {
    const { context, removed } = await afterFailedUpgrade(STANDALONE);
    await removeStrayObjects(context);
    assert.deepEqual(removed(), []);
  });

  it("are listed with a kubectl delete command if the user may not remove them", async () => {
    const { kube, context, said } = await afterFailedUpgrade();
    kube.fail("remove", BUDGET, 403);
    await removeStrayObjects(context);
    assert.match(
      said.at(-1)!,
      /\n {2}kubectl --context eu -n openbao delete --ignore-not-found poddisruptionbudget\/openbao$/,
    );
  });

  it("are not removed once the run has lost its Lease (F9)", async () => {
    const { context, removed } = await afterFailedUpgrade();
    const fence = { ...context.lease, assertHeld: () => Promise.reject(new Error("lost")) };
    await assert.rejects(removeStrayObjects(underLease(context, fence)), /lost/);
    assert.deepEqual(removed(), []);
  });
});
