import assert from "node:assert/strict";
import { configOf, raftFixture, type GateFixture } from "../../../support/fixtures/gateFixture.ts";
import { soleRaftFixture } from "../../../support/fixtures/carryFixtures.ts";
import { withTransitMount } from "./planted/clientHazards.ts";

async function outcomeOf(fixture: GateFixture, values: Record<string, unknown>): Promise<string | undefined> {
  const { rows } = (await withTransitMount(fixture).gate(configOf(values))).report;
  return rows.find(({ check }) => check.id === "transit-cache")?.outcome;
}

describe("the check transit-cache (F118)", () => {
  it("lets a single Raft node reach stage backup, and refuses its cutover", async () => {
    const source = { carry: "none", snapshot: { file: "before.snap" } };
    assert.equal(await outcomeOf(soleRaftFixture(), { ...source, stage: "backup" }), "WARN");
    assert.equal(await outcomeOf(soleRaftFixture(), { ...source, stage: "cutover" }), "FAIL");
  });

  it("offers a waiver for one day, because clients can create another unstored key at any time", async () => {
    const { rows, takenAt } = (
      await withTransitMount(raftFixture()).gate(configOf({ rollback: "keep-writes" }))
    ).report;
    const tomorrow = new Date(Date.parse(takenAt) + 86_400_000).toISOString().slice(0, 10);
    const { remedy } = rows.find(({ check }) => check.id === "transit-cache")!;
    assert.ok(JSON.stringify(remedy).includes(`"waivers[0].expires":"${tomorrow}"`));
  });

  it("refuses a rollback that keeps the writes, but only while a leader serves", async () => {
    assert.equal(await outcomeOf(raftFixture(), { rollback: "keep-writes" }), "FAIL");
    const down = raftFixture();
    for (const server of Object.values(down.servers)) server.up = false;
    assert.equal(await outcomeOf(down, { rollback: "keep-writes" }), "NONE");
  });

  it("only warns of a rollback to one node that keeps the leader", async () =>
    assert.equal(await outcomeOf(raftFixture(), { rollback: "one-node" }), "WARN"));
});
