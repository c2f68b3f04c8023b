import assert from "node:assert/strict";
import { follower } from "../../../../../components/steps/replicas/follower.ts";
import { fakeServer, type FakePeer } from "../../../../support/fakes/fakeOpenBao.ts";
import { pausedOnRaft } from "../../../../support/fixtures/stepContext.ts";

const FOLLOWER = "/api/v1/namespaces/openbao/pods/openbao-1";

function peer(ordinal: number, address = `openbao-${ordinal}.openbao-internal:8201`): FakePeer {
  return { node_id: `${ordinal}f0e8c1a-1111-4111-8111-111111111111`, address, leader: false, voter: true };
}

describe("step follower, if Raft's node ids are random because of the chart's default setNodeId: false (I15),", () => {
  const joined = async (...peers: FakePeer[]) => {
    const fixture = pausedOnRaft("follower-1").statefulSet(2);
    await fixture.done("inventory-cutover");
    fixture.servers["openbao-0"]!.peers = peers;
    fixture.servers["openbao-1"] = { ...fakeServer("raft", "test-token"), isLeader: false, health: 429 };
    fixture.kube.put(FOLLOWER, { spec: { nodeName: "node-2" }, status: { phase: "Running" } });
    return follower.observe(fixture.on("none"));
  };

  it("identifies the follower by its address, and is done only if that member is a voter", async () => {
    assert.equal((await joined(peer(0), peer(1))).state, "done");
    assert.equal((await joined(peer(0), { ...peer(1), voter: false })).state, "todo");
    assert.equal((await joined(peer(0))).state, "todo");
  });
});
