import assert from "node:assert/strict";
import { rollbackOneVoter } from "../../../../components/steps/rollback/rollbackOneVoter.ts";
import { noServer } from "../../../support/fixtures/rollbackFixture.ts";
import { VotersFixture } from "../../../support/fixtures/votersFixture.ts";
import { prints } from "../../../support/printed.ts";
import { simulateTime } from "../../../support/simulatedTime.ts";

describe("step rollback-one-voter (hazard F67)", () => {
  simulateTime();

  for (const [leader, stepDowns] of [
    ["openbao-0", 0],
    ["openbao-1", 1],
    ["openbao-2", 1],
  ] as const)
    it(`leaves openbao-0 as the only voter if ${leader} is the leader, with ${stepDowns} step-downs`, async () => {
      const raft = new VotersFixture(leader);
      const { observed } = await raft.run(rollbackOneVoter);
      assert.deepEqual([observed, raft.voters], [{ voters: 1, leader: "openbao-0" }, ["openbao-0"]]);
      assert.deepEqual([raft.stepDowns, raft.lostQuorum], [stepDowns, false]);
      assert.equal((await raft.run(rollbackOneVoter)).result, "already-done");
    });

  it("first demotes a follower that is down, and so keeps the quorum", async () => {
    const raft = new VotersFixture("openbao-0");
    raft.down.add("openbao-2");
    await raft.run(rollbackOneVoter);
    assert.deepEqual([raft.voters, raft.lostQuorum], [["openbao-0"], false]);
  });

  it("demotes no follower while openbao-0 is down (hazard F70)", async () => {
    const raft = new VotersFixture("openbao-1");
    raft.down.add("openbao-0");
    await assert.rejects(raft.run(rollbackOneVoter), /openbao-0 is not a healthy voter.*\[F70\]/);
    assert.equal(raft.held.size, 0);
  });

  it("refuses a token that lacks the permissions to demote a follower (hazard F27)", async () => {
    const raft = new VotersFixture("openbao-0");
    raft.fixture.servers["openbao-0"]!.capabilities = ["read"];
    await assert.rejects(raft.run(rollbackOneVoter), /\[F27\]/);
  });

  it("passes without a Raft leader only if no follower has ever joined, and never in a rollback to one node", async () => {
    const raft = new VotersFixture("none");
    await noServer(raft.fixture).done("pause");
    assert.equal((await raft.run(rollbackOneVoter)).result, "already-done");
    await assert.rejects(raft.run(rollbackOneVoter, "one-node"), /Raft has no leader/);
    await raft.fixture.wrote("follower-1", "act");
    await assert.rejects(
      raft.run(rollbackOneVoter),
      prints(/^Raft has no leader.*\[F43\]\n.*unseal the servers.*$/),
    );
  });
});
