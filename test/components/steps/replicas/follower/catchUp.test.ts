import assert from "node:assert/strict";
import { kubectl } from "../../../../../components/config/commands.ts";
import { commandsOf, remedyOf } from "../../../../../components/config/remedy.ts";
import { FollowerFixture } from "../../../../support/fixtures/followerFixture.ts";
import { rejection } from "../../../../support/refuses.ts";
import { simulateTime } from "../../../../support/simulatedTime.ts";

const LEADER_INDEX = 60;

function withLongLog(): FollowerFixture {
  const raft = new FollowerFixture();
  raft.leader.applied = LEADER_INDEX;
  return raft;
}

/** Returns the state after a run that restarted openbao-1 too early and was then interrupted. */
function withStuckFollower(): FollowerFixture {
  const raft = withLongLog();
  raft.leader.held!.add("openbao-1");
  raft.fixture.kube.patch("/apis/apps/v1/namespaces/openbao/statefulsets/openbao", { spec: { replicas: 2 } });
  raft.control();
  raft.restart("openbao-1");
  return raft;
}

describe("a follower that is unsealed before it has the leader's data (F42)", () => {
  simulateTime();

  it("is not restarted until it has applied the leader's index", async () => {
    const raft = withLongLog();
    for (const step of ["follower-1", "follower-2"]) await raft.run(step, Infinity, { podTimeoutSeconds: 8 });
    for (const pod of ["openbao-1", "openbao-2"]) {
      assert.equal(raft.fixture.servers[pod]?.applied, LEADER_INDEX);
      assert.match(raft.said.join("\n"), new RegExp(`${pod} has joined.* is restarted once`));
    }
    assert.doesNotMatch(raft.said.join("\n"), /joins again/);
  });

  it("is added again with an empty store if an earlier run has restarted it", async () => {
    const raft = withStuckFollower();
    await raft.run("follower-1", Infinity, { podTimeoutSeconds: 8 });
    assert.deepEqual(raft.members, ["openbao-0", "openbao-1 (no vote)"]);
    assert.equal(raft.fixture.servers["openbao-1"]?.applied, LEADER_INDEX);
    assert.match(raft.said.join("\n"), /restarted before it had received all data.*joins again/);
  });

  it("is reported as restarted too early, with commands that replace its volume, if the user's tool sets the number of pods", async () => {
    const raft = withStuckFollower();
    await raft.fixture.done("resume");
    const error = await rejection(raft.run("follower-1"));
    assert.match(error.message, /openbao-1 was restarted before it had received all data/);
    assert.doesNotMatch(error.message, /wrong key/);
    assert.deepEqual(commandsOf(remedyOf(error)), [
      kubectl(["delete", "pvc", "data-openbao-1", "--wait=false"]),
      kubectl(["delete", "pod", "openbao-1"]),
    ]);
    raft.emptyVolume("openbao-1");
    raft.restart("openbao-1");
    await raft.run("follower-1", Infinity, { podTimeoutSeconds: 8 });
  });
});
