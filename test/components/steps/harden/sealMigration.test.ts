import assert from "node:assert/strict";
import { runPhases } from "../../../../components/steps/runStep.ts";
import { sealMigration } from "../../../../components/steps/harden/sealMigration.ts";
import { sealValues } from "../../../../components/steps/harden/sealValues.ts";
import { SealFixture } from "../../../support/fixtures/sealFixture.ts";

describe("the migration to a new seal (I45)", () => {
  it("restarts the standbys from the highest ordinal down and the former leader last, and leaves all of them unsealed", async () => {
    const { context, removed, nodes } = new SealFixture("seal-migration");
    const { result, observed } = await runPhases(sealMigration, context);
    assert.equal(result, "done");
    assert.deepEqual(removed, ["openbao-2", "openbao-1", "openbao-0"]);
    assert.deepEqual(observed, {
      seals: { "openbao-0": "static", "openbao-1": "static", "openbao-2": "static" },
    });
    assert.ok(Object.values(nodes).every(({ sealed }) => !sealed));
    assert.equal((await runPhases(sealMigration, context)).result, "already-done");
  });

  it("restarts each server only once, even if the servers report another seal type than the stanza names", async () => {
    const fixture = new SealFixture("seal-migration");
    fixture.reported = "acme-kms";
    await fixture.run(sealMigration);
    assert.deepEqual(fixture.removed, ["openbao-2", "openbao-1", "openbao-0"]);
  });

  it("fails, and restarts no further server, if the first one comes back with the old seal", async () => {
    const fixture = new SealFixture("seal-migration");
    fixture.reported = "shamir";
    await assert.rejects(
      fixture.run(sealMigration),
      /openbao-2 was restarted, but still runs with its previous settings/,
    );
    assert.deepEqual(fixture.removed, ["openbao-2"]);
  });

  it("is refused if the servers already use an auto-unseal that their ConfigMap does not show", async () => {
    const fixture = new SealFixture("seal-values");
    fixture.rendered("raft");
    fixture.nodes["openbao-0"] = { loaded: (fixture.stored = "awskms"), sealed: false };
    await assert.rejects(fixture.run(sealValues), /already use auto-unseal \(awskms\)/);
  });

  it("first unseals a server that an interrupted run left sealed with the new seal, and then restarts only the others", async () => {
    const fixture = new SealFixture("seal-migration");
    fixture.nodes["openbao-1"] = { loaded: "static", sealed: true };
    const sealedAtRestart: boolean[] = [];
    const remove = fixture.kube.remove.bind(fixture.kube);
    fixture.kube.remove = (path, body) => {
      if (/\/pods\/openbao-\d$/.test(path)) sealedAtRestart.push(fixture.nodes["openbao-1"]!.sealed);
      return remove(path, body);
    };
    await fixture.run(sealMigration);
    assert.deepEqual(sealedAtRestart, [false, false]);
    assert.deepEqual(fixture.removed, ["openbao-2", "openbao-0"]);
  });

  it("restarts only the remaining servers if a node with the new seal has already become the leader", async () => {
    const fixture = new SealFixture("seal-migration");
    fixture.nodes["openbao-2"] = { loaded: "static", sealed: false };
    fixture.lead("openbao-2");
    await fixture.run(sealMigration);
    assert.deepEqual(fixture.removed, ["openbao-0", "openbao-1"]);
  });

  it("does not restart a second server while the first one remains sealed", async () => {
    const fixture = new SealFixture("seal-migration");
    fixture.keyIsThere = false;
    await assert.rejects(fixture.run(sealMigration), /openbao-2 to be unsealed/);
    await assert.rejects(fixture.run(sealMigration), /openbao-2 to be unsealed/);
    assert.deepEqual(fixture.removed, ["openbao-2"]);
    assert.equal(fixture.leader, "openbao-0");
  });

  it("restarts no server if somebody has removed the seal from the Helm values (F53)", async () => {
    const fixture = new SealFixture("seal-migration");
    fixture.rendered("raft");
    await assert.rejects(fixture.run(sealMigration), /reverted the Helm values of stage harden/);
    assert.deepEqual(fixture.removed, []);
  });
});
