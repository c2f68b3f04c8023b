import assert from "node:assert/strict";
import { decisionsOf } from "../../../../components/gate/approval/decisions.ts";
import { runGate } from "../../../../components/gate/gate.ts";
import { blocks } from "../../../../components/gate/report.ts";
import {
  configOf,
  raftFixture,
  SECRET,
  standaloneFixture,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import { REHEARSAL_LABEL } from "../../../../components/run/evidence/rehearsalLabel.ts";

const PRODUCTION = { stage: "verify", rehearsal: { throwAway: false } };

function cordoned(fixture: GateFixture, ...nodes: number[]): GateFixture {
  for (const node of nodes) fixture.patch(`/api/v1/nodes/node-${node}`, { spec: { unschedulable: true } });
  return fixture;
}

function withPolicy(fixture: GateFixture, persistentVolumeReclaimPolicy: string): GateFixture {
  return fixture.patch("/api/v1/persistentvolumes/pv-data-0", { spec: { persistentVolumeReclaimPolicy } });
}

function gateOf(fixture: GateFixture, values: Record<string, unknown> = {}) {
  fixture.patch("/api/v1/namespaces/openbao", { metadata: { labels: { [REHEARSAL_LABEL]: null } } });
  const rehearsal = () => Promise.resolve({ fault: "there is no evidence" });
  return runGate(
    { ok: true, config: configOf({ ...PRODUCTION, ...values }) },
    { ...fixture.access, rehearsal },
  );
}

async function asked(fixture: GateFixture, values?: Record<string, unknown>): Promise<string[]> {
  return decisionsOf(await gateOf(fixture, values)).map(({ id }) => id);
}

describe("the decisions that a preview offers to the user", () => {
  it("resolve every blocking finding of a typical installation: too few nodes, reclaim policy Delete and no rehearsal", async () => {
    const fixture = withPolicy(cordoned(standaloneFixture(), 1, 2), "Delete");
    const [one, volume, rehearsal, ...more] = decisionsOf(await gateOf(fixture));
    assert.match(one!.text, /no room for 3 servers: 1 of 3 nodes can run a server/);
    assert.deepEqual(
      [one!.effect, volume!.effect, more],
      [
        { config: { replicas: "1" } },
        { retainVolume: "pv-data-0", context: undefined, namespaceUid: "uid-100" },
        [],
      ],
    );
    assert.ok("config" in rehearsal!.effect);
    const waiver = Object.entries(rehearsal!.effect.config).map(([key, value]) => [
      key.replace("waivers[0].", ""),
      value,
    ]);
    const after = await gateOf(withPolicy(fixture, "Retain"), {
      replicas: 1,
      waivers: [Object.fromEntries(waiver)],
    });
    assert.deepEqual([blocks(after.report), decisionsOf(after)], [false, []]);
  });

  it("add a waiver after the config's existing waivers, instead of replacing them", async () => {
    const waivers = [{ check: "plaintext-listener", reason: "The mesh encrypts", expires: "2026-12-01" }];
    const [decision] = decisionsOf(await gateOf(standaloneFixture(), { waivers }));
    assert.match(
      JSON.stringify(decision!.effect),
      /^\{"config":\{"waivers\[1\]\.check":"rehearsal-evidence"/,
    );
  });

  it("renew an expired waiver of the rehearsal, but are empty while another waiver has expired", async () => {
    const expired = (check: string) => ({
      waivers: [{ check, reason: "Decided earlier", expires: "2020-01-01" }],
    });
    assert.deepEqual(await asked(standaloneFixture(), expired("rehearsal-evidence")), ["no-rehearsal"]);
    assert.deepEqual(await asked(standaloneFixture(), expired("plaintext-listener")), []);
  });

  it("do not include a migration to one node if no node can run a server, or if the server is already on Raft", async () => {
    assert.ok(!(await asked(cordoned(standaloneFixture(), 0, 1, 2))).includes("one-node"));
    assert.ok(!(await asked(raftFixture(), { replicas: 5 })).includes("one-node"));
  });

  it("do not include retaining the volume until a run includes the cutover", async () => {
    assert.deepEqual(await asked(withPolicy(standaloneFixture(), "Delete"), { stage: "backup" }), [
      "no-rehearsal",
    ]);
  });

  it("do not include the question about a rehearsal if the configured delivery does not fit the cluster", async () => {
    assert.deepEqual(await asked(standaloneFixture(), { delivery: "flux" }), ["no-rehearsal"]);
    assert.deepEqual(await asked(standaloneFixture(), { delivery: "helm" }), []);
  });

  const REFUSALS = {
    "the source is on PostgreSQL": { storage_type: "postgresql" },
    "the source is on PebbleDB": { storage_type: "pebbledb", version: "2.7.4" },
    "the source's version has to be upgraded first": { version: "2.5.0" },
    "the migration method does not fit the storage": { storage_type: "raft" },
  };
  for (const [refusal, seal] of Object.entries(REFUSALS))
    it(`are empty if ${refusal}`, async () => {
      const fixture = withPolicy(cordoned(standaloneFixture(), 1, 2), "Delete");
      Object.assign(fixture.servers["openbao-0"]!.seal, seal);
      assert.deepEqual(await asked(fixture), []);
    });

  it("are empty while any finding that no decision removes blocks the run", async () => {
    const fixture = withPolicy(standaloneFixture(), "Delete");
    fixture.kube.drop(SECRET);
    assert.deepEqual(await asked(fixture), []);
  });

  it("are empty while the cluster cannot be read", async () => {
    const fixture = standaloneFixture();
    fixture.kube.fail("*", /./, 0, "NoAnswer");
    assert.deepEqual(await asked(fixture), []);
  });

  it("are empty while the server is unhealthy", async () => {
    const fixture = withPolicy(standaloneFixture(), "Delete");
    fixture.kube.drop("/api/v1/namespaces/openbao/pods/openbao-0");
    assert.deepEqual(await asked(fixture), []);
  });
});
