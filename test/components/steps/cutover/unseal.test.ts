import assert from "node:assert/strict";
import { unseal } from "../../../../components/steps/cutover/unseal.ts";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { refuses, refusesToAct } from "../../../support/refuses.ts";
import { StepFixture, pausedOnRaft } from "../../../support/fixtures/stepContext.ts";
import type { FakePeer } from "../../../support/fakes/fakeOpenBao.ts";

function peer(ordinal: number, address = `openbao-${ordinal}.openbao-internal:8201`): FakePeer {
  return { node_id: `${ordinal}f0e8c1a-1111-4111-8111-111111111111`, address, leader: false, voter: true };
}

describe("step unseal refuses before it writes", () => {
  it("if the Raft store is empty (hazard I2)", () =>
    refusesToAct(unseal, new StepFixture("unseal-0").onRaft({ initialized: false, sealed: true }), "I2"));

  it("if the server still runs on file storage (hazard I2)", () =>
    refusesToAct(unseal, new StepFixture("unseal-0"), "I2"));
});

describe("step unseal, with the random node ids of the chart's default setNodeId: false (I15),", () => {
  const restored = async (address?: string) => {
    const fixture = await pausedOnRaft("unseal-0").done("restore");
    fixture.servers["openbao-0"]!.peers = [peer(0, address)];
    return runPhases(unseal, fixture.on("restore"));
  };

  it("accepts the first node of a restored store", async () =>
    assert.equal((await restored()).result, "done"));

  it("refuses a first node whose Raft address the followers cannot reach", async () =>
    assert.rejects(restored("10.0.0.7:8201"), /at 10\.0\.0\.7:8201, expected one at openbao-0\..*\[I15\]/));
});

describe("a store whose cluster id differs from that of the source (F97)", () => {
  const otherStore = async () => {
    const fixture = await pausedOnRaft("unseal-0").done("inventory-cutover", { clusterId: "of-the-source" });
    return fixture.done("init");
  };

  it("is refused by step unseal after the data was copied", async () =>
    refuses((await otherStore()).run(unseal), "F97", /but was of-the-source before the migration/));

  it("is accepted by step unseal after a reseed", async () =>
    assert.equal((await runPhases(unseal, (await otherStore()).on("reseed"))).result, "done"));
});
