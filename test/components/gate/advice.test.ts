import assert from "node:assert/strict";
import { askedSource } from "../../support/fixtures/externalFixture";
import { LEASE, NOW, type GateFixture } from "../../support/fixtures/gateFixture";
import { UNTIL_BACKUP, withJournal } from "../../support/fixtures/movedStates";
import { shown } from "../../support/fixtures/updatedServers";

const statusOf = async (fixture: GateFixture, values = {}) =>
  (await shown(fixture, { delivery: "external", stage: "cutover", ...values })).text;

function running(fixture: GateFixture): GateFixture {
  const spec = { holderIdentity: "ci@runner/7-1", renewTime: NOW.toISOString(), leaseDurationSeconds: 30 };
  fixture.kube.put(LEASE, { spec });
  return fixture;
}

describe("the status while the user's Helm values are awaited", () => {
  it("shows the stage as waiting, and refers to no run once the run has ended", async () => {
    const text = await statusOf(askedSource());
    assert.match(text, /cutover waiting.*Step ask-raft-values has asked for Helm values.*To continue stage/);
    assert.doesNotMatch(text, /The run waits|INTERRUPTED/);
  });

  it("refers to the run that is waiting", async () => {
    assert.match(await statusOf(running(askedSource())), /The run waits for you to apply the Helm values/);
  });

  it("asks for nothing before the guard is set", async () => {
    const fixture = withJournal(askedSource(), [
      ...UNTIL_BACKUP,
      ["pause", "done"],
      ["ask-raft-values", "act"],
    ]);
    assert.doesNotMatch(await statusOf(running(fixture)), /Helm values/);
  });

  it("warns against applying the old values while no rollback is running", async () => {
    const fixture = withJournal(askedSource(), [
      ...UNTIL_BACKUP,
      ["pause", "done"],
      ["rollback-begin", "done", { way: "keep-writes" }],
      ["rollback-ask-values", "act", { asked: "undo" }],
    ]);
    assert.match(await statusOf(fixture, { rollback: "keep-writes" }), /only while the rollback is running/);
  });
});
