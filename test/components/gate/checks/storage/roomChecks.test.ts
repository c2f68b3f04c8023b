import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { RAFT_FLOOR } from "../../../../../components/gate/checks/storage/roomChecks.ts";
import { NONE, RESEED, soleRaftFixture } from "../../../../support/fixtures/carryFixtures.ts";
import {
  configOf,
  journalled,
  standaloneFixture,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { FILE_STORAGE } from "../../../../../components/sources/fileStorage/fileStorage.ts";

const USED = 1024 ** 3;
const NEEDED = FILE_STORAGE.roomFactor * USED + RAFT_FLOOR;

function fixtureWith(availableBytes: number, fixture = standaloneFixture()): GateFixture {
  fixture.kube.answer("get", "/api/v1/nodes/node-0/proxy/stats/summary", () => ({
    pods: [
      {
        volume: [
          {
            pvcRef: { name: "data-openbao-0", namespace: "openbao" },
            capacityBytes: 10 * 1024 ** 3,
            availableBytes,
            usedBytes: USED,
          },
        ],
      },
    ],
  }));
  return fixture;
}

async function rowOf(fixture: GateFixture, values: Record<string, unknown> = {}) {
  const { report } = await fixture.gate(configOf({ stage: "backup", ...values }));
  return report.rows.find((one) => one.check.id === "data-room")!;
}

describe("check data-room (F33)", () => {
  it("requires exactly as much free space as step file-copy does", () => {
    const script = readFileSync("components/sources/fileStorage/fileCopy.sh", "utf8");
    const [, times, over, marginKiB] = /used \* (\d+) \/ (\d+) \+ (\d+)/.exec(script)!.map(Number);
    assert.equal(times! / over!, FILE_STORAGE.roomFactor);
    assert.equal(marginKiB! * 1024, RAFT_FLOOR);
  });

  it("passes with exactly the required space, and fails with one byte less", async () => {
    assert.equal((await rowOf(fixtureWith(NEEDED))).outcome, "PASS");
    assert.equal((await rowOf(fixtureWith(NEEDED - 1))).outcome, "FAIL");
  });

  it("does not apply once the backup copy has begun, so that a killed backup can continue", async () => {
    const row = await rowOf(journalled(fixtureWith(NEEDED - 1), "file-copy", {}));
    assert.equal(row.outcome, "NONE");
    assert.match(row.judgement.found, /the backup copy has begun/);
  });

  it("requires no space for a migration method that does not copy the store", async () => {
    const row = await rowOf(fixtureWith(0), { carry: "none" });
    assert.equal(row.judgement.found, "this migration method does not copy the store");
  });

  it("requires space for a second Raft store if the old one is set aside on the same volume", async () => {
    for (const values of [{ ...NONE, carry: "restore" }, RESEED]) {
      const room = USED + RAFT_FLOOR;
      const config = { ...values, stage: "backup" };
      assert.equal((await rowOf(fixtureWith(room, soleRaftFixture()), config)).outcome, "PASS");
      assert.equal((await rowOf(fixtureWith(room - 1, soleRaftFixture()), config)).outcome, "FAIL");
    }
    const row = await rowOf(fixtureWith(0), { ...RESEED, stage: "backup" });
    assert.equal(row.judgement.found, "no old Raft store is kept next to the new one");
  });

  it("leaves the measurement to step file-copy if the user may not read the kubelet's statistics", async () => {
    const fixture = standaloneFixture();
    fixture.kube.fail("get", /stats\/summary$/, 403, "Forbidden");
    assert.match((await rowOf(fixture)).judgement.found, /Forbidden; step file-copy measures/);
  });
});
