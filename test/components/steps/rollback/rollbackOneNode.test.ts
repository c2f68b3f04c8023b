import assert from "node:assert/strict";
import { wantedReplicas } from "../../../../components/release/release.ts";
import { rollbackOneNode } from "../../../../components/steps/rollback/rollbackOneNode.ts";
import { rollbackOneVoter } from "../../../../components/steps/rollback/rollbackOneVoter.ts";
import { PODS, RELEASE, SCALE } from "../../../support/fixtures/stepContext.ts";
import { VotersFixture } from "../../../support/fixtures/votersFixture.ts";
import { fluxRelease } from "../../../../components/release/flux/helmRelease.ts";
import { deriveState } from "../../../../components/run/state/deriveState.ts";

async function begun(): Promise<VotersFixture> {
  const raft = new VotersFixture("openbao-0");
  for (const step of ["pause", "follower-1", "follower-2"]) await raft.fixture.done(step);
  await raft.fixture.wrote("rollback-begin", "act", { way: "one-node" });
  return raft;
}

describe("step rollback-one-node", () => {
  it("stops no follower that still has a vote (hazard I35)", async () => {
    const raft = await begun();
    await assert.rejects(raft.run(rollbackOneNode, "one-node"), /is not both the leader and the only voter/);
    assert.deepEqual(raft.fixture.kube.writesTo(SCALE, "mergePatch"), []);
  });

  it("removes the Helm values that step service-values added", async () => {
    const raft = await begun();
    await raft.fixture.done("service-values", { added: ["ui.publishNotReadyAddresses"] });
    raft.fixture.kube.patch(RELEASE, {
      spec: { values: { ui: { enabled: true, publishNotReadyAddresses: false } } },
    });
    await raft.run(rollbackOneVoter, "one-node");
    await raft.run(rollbackOneNode, "one-node");
    assert.deepEqual(fluxRelease(raft.fixture.kube.peek(RELEASE)!).values["ui"], { enabled: true });
  });

  it("leaves one Raft member, one pod and Helm values for one replica, and ends the rollback", async () => {
    const raft = await begun();
    await raft.run(rollbackOneVoter, "one-node");
    assert.deepEqual((await raft.run(rollbackOneNode, "one-node")).observed, { replicas: 1, peers: 1 });
    const { kube, context } = raft.fixture;
    assert.deepEqual(
      [kube.peek(`${PODS}/openbao-1`), kube.peek(`${PODS}/openbao-2`)],
      [undefined, undefined],
    );
    assert.equal(wantedReplicas(fluxRelease(kube.peek(RELEASE)!)), 1);
    // A later follower with the same name must be able to become a voter.
    assert.equal(raft.held.size, 0);
    const entries = await context.journal.entries();
    assert.deepEqual(
      entries.map(({ step }) => step),
      ["pause", "rollback-one-node"],
    );
    assert.equal(deriveState(entries).rollback.isUnderWay, false);
  });
});
