import assert from "node:assert/strict";
import { unwatchedCutover } from "../../../../support/fixtures/cutover/unwatchedCutover.ts";
import {
  NS,
  raftFixtureAfter,
  standaloneFixture,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { gateFindings, gateRow } from "../../../../support/gate/gateRow.ts";

const ID = "follower-claim-size";

function withCapacity(template: string, storage: string, fixture = standaloneFixture()): GateFixture {
  fixture.patch(`${NS}/persistentvolumeclaims/${template}-openbao-0`, { status: { capacity: { storage } } });
  return fixture;
}

describe("check follower-claim-size", () => {
  it("reports nothing if the capacity was only rounded up, or if there is one node", async () => {
    assert.equal((await gateRow(withCapacity("audit", "10Gi"), ID)).outcome, "NONE");
    assert.equal((await gateRow(withCapacity("data", "11G"), ID)).outcome, "NONE");
    assert.equal((await gateRow(withCapacity("data", "40Gi"), ID, { replicas: 1 })).outcome, "NONE");
  });

  it("blocks only the cutover, and only if the first claim requests more than the template", async () => {
    const outcome = async (fixture: GateFixture, stage: string) =>
      (await gateRow(fixture, ID, { stage })).outcome;
    const enlarged = (fixture: GateFixture) =>
      fixture.patch(`${NS}/persistentvolumeclaims/data-openbao-0`, {
        spec: { resources: { requests: { storage: "20Gi" } } },
      });
    assert.equal(await outcome(enlarged(standaloneFixture()), "cutover"), "FAIL");
    assert.equal(await outcome(enlarged(standaloneFixture()), "backup"), "WARN");
    assert.equal(await outcome(withCapacity("data", "50Gi"), "cutover"), "WARN");
    assert.equal(await outcome(enlarged(unwatchedCutover("serving")), "replicas"), "WARN");
    assert.equal(await outcome(enlarged(raftFixtureAfter("land")), "land"), "NONE");
  });

  it("prints the Helm value for the real size of a volume that is much larger than its request", async () => {
    assert.match(await gateFindings(withCapacity("audit", "20Gi")), /auditStorage: \{ size: "20Gi" \}/);
  });

  it("advises resizing the followers' claims, and not recreating the StatefulSet, while the release is paused", async () => {
    const fixture = withCapacity("data", "20Gi", unwatchedCutover("serving"));
    const findings = await gateFindings(fixture, { stage: "replicas" });
    assert.match(findings, /patch pvc data-openbao-1 data-openbao-2 .*20Gi/);
    assert.doesNotMatch(findings, /orphan/);
  });
});
