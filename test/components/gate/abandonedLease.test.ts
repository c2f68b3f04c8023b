import assert from "node:assert/strict";
import { outlastLease } from "../../../components/gate/abandonedLease.ts";
import { LEASE, standaloneFixture } from "../../support/fixtures/gateFixture.ts";

async function withLease(renewTime: string) {
  const fixture = standaloneFixture();
  fixture.kube.put(LEASE, { spec: { holderIdentity: "ann@desk/7", renewTime, leaseDurationSeconds: 30 } });
  const state = await fixture.readState();
  return { fixture, wait: () => outlastLease(fixture.kube, "openbao", state) };
}

describe("the gate's wait for another run's Lease", () => {
  it("ends when the Lease expires, and writes nothing", async () => {
    const { fixture, wait } = await withLease("2026-11-24T08:59:31Z");
    const writes = fixture.kube.writes.length;
    assert.equal(await wait(), true);
    assert.equal(fixture.kube.writes.length, writes);
  });

  it("gives up if the other run renews the Lease", async () => {
    const { fixture, wait } = await withLease("2026-11-24T08:59:59Z");
    fixture.patch(LEASE, { spec: { renewTime: "2026-11-24T09:00:01Z" } });
    assert.equal(await wait(), false);
  });

  it("is skipped if the Lease has already expired, or will not expire soon", async () => {
    for (const time of ["2026-11-24T08:00:00Z", "2026-11-24T10:00:00Z", ""])
      assert.equal(await (await withLease(time)).wait(), false);
  });
});
