import assert from "node:assert/strict";
import { kubectl } from "../../../../../components/config/commands.ts";
import { commandsOf } from "../../../../../components/config/remedy.ts";
import { blocks } from "../../../../../components/gate/report.ts";
import { PLACEHOLDER } from "../../../../../components/openbao/keys/keySecret.ts";
import {
  claimed,
  FROM_FILE,
  NONE,
  RESTORE,
  noted,
  RAFT_CONFIG,
  rendered,
  RESEED,
  soleRaftFixture,
} from "../../../../support/fixtures/carryFixtures.ts";
import {
  base64,
  BATCH,
  configOf,
  JOURNAL,
  journalOf,
  raftFixture,
  SECRET,
  standaloneFixture,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";

async function judge(fixture: GateFixture, values: Record<string, unknown>) {
  return (await fixture.gate(configOf(values))).report;
}

function complaints(report: Awaited<ReturnType<typeof judge>>): string[] {
  return report.rows
    .filter((row) => ["FAIL", "UNKNOWN"].includes(row.outcome))
    .map((row) => `${row.check.id}: ${row.judgement.found}`);
}

function reseedFixture(): GateFixture {
  const fixture = standaloneFixture();
  fixture.kube.put(`${BATCH}/cronjobs/vault-config`, {
    spec: { schedule: "@yearly", jobTemplate: { spec: { template: { spec: { containers: [] } } } } },
  });
  return fixture;
}

describe("the gate, for migration methods other than migrate", () => {
  it("lets a healthy source on Raft with one node pass", async () => {
    for (const values of [NONE, { ...NONE, carry: "restore" }]) {
      const report = await judge(soleRaftFixture(), values);
      assert.deepEqual(complaints(report), []);
      assert.equal(blocks(report), false);
    }
  });

  it("accepts the chart's default random node ids, before and after the migration (I15)", async () => {
    const [source, moved] = [soleRaftFixture(), raftFixture()];
    for (const one of [...Object.values(source.servers), ...Object.values(moved.servers)])
      one.peers = one.peers!.map((peer, at) => ({ ...peer, node_id: `${at}f0e8c1a-1111-4111-8111` }));
    assert.deepEqual(complaints(await judge(source, NONE)), []);
    assert.deepEqual(complaints(await judge(moved, { stage: "verify" })), []);
  });

  it("prints the command that saves a shared node id on the volume (I15)", async () => {
    const fixture = soleRaftFixture();
    rendered(fixture, RAFT_CONFIG.replace("path =", 'node_id = "node1"\n  path ='));
    const row = (await judge(fixture, RESTORE)).rows.find(({ check }) => check.id === "raft-node-names")!;
    const script = 'printf %s "$0" > "$1/node-id"';
    assert.deepEqual(
      commandsOf(row.remedy)[0],
      kubectl(["exec", "openbao-0", "--", "sh", "-c", script, "node1", "/openbao/data"]),
    );
  });

  it("does not treat a source on Raft as already migrated until the journal records the cutover", async () => {
    const before = await judge(soleRaftFixture(), NONE);
    assert.equal(before.observed, "none");
    const after = await judge(noted(soleRaftFixture(), "inventory-cutover", {}), NONE);
    assert.equal(after.observed, "cutover");
  });

  it("lets a snapshot file be restored over a server that has lost its data and is uninitialised", async () => {
    const fixture = soleRaftFixture();
    Object.assign(fixture.servers["openbao-0"]!.seal, {
      initialized: false,
      sealed: true,
      cluster_id: undefined,
    });
    fixture.servers["openbao-0"]!.health = 501;
    const report = await judge(fixture, FROM_FILE);
    assert.deepEqual(complaints(report), []);
  });

  it("stops rejecting a snapshot file as too old once the source is set aside, because nobody writes to it any more (F30)", async () => {
    const entries = [
      ["snapshot", "done", { createdAt: "2026-11-23T08:30:00.000Z" }],
      ["set-aside", "done"],
    ] as const;
    const fresh = async (count: number) => {
      const fixture = soleRaftFixture();
      fixture.kube.put(JOURNAL, journalOf(...entries.slice(0, count)));
      const { rows } = await judge(fixture, { ...FROM_FILE, stage: "cutover" });
      return rows.find(({ check }) => check.id === "snapshot-fresh")?.outcome;
    };
    assert.deepEqual([await fresh(1), await fresh(2)], ["FAIL", "PASS"]);
  });

  for (const [what, change] of [
    ["whose cluster has no quorum", { health: 429, isLeader: false }],
    ["that was reinitialised and does not know the stored token", { token: "s.ofTheNewStore" }],
  ] as const)
    it(`lets a snapshot file be restored over a server ${what} (F27)`, async () => {
      const fixture = soleRaftFixture();
      Object.assign(fixture.servers["openbao-0"]!, change);
      assert.deepEqual(complaints(await judge(fixture, { ...FROM_FILE, stage: "cutover" })), []);
    });

  it("accepts only migration methods that fit the steps already run once the old store is set aside, until a rollback or landing (H2, F19)", async () => {
    const judgeAll = (fixture: GateFixture) =>
      Promise.all(
        [{}, NONE, { ...NONE, carry: "restore" }, FROM_FILE, RESEED].map(async (values) => {
          const { rows } = await judge(fixture, { stage: "cutover", ...values });
          return rows.find(({ check }) => check.id === "carry-unchanged")!.outcome;
        }),
      );
    const fixture = soleRaftFixture();
    const steps = ["inventory-cutover", "final-snapshot", "set-aside"];
    const entries = steps.flatMap((step) => [[step, "act"] as const, [step, "done"] as const]);
    fixture.kube.put(JOURNAL, journalOf(...entries));
    assert.deepEqual(await judgeAll(fixture), ["FAIL", "FAIL", "PASS", "PASS", "PASS"]);
    fixture.kube.put(JOURNAL, journalOf(...entries.slice(4)));
    assert.deepEqual(await judgeAll(fixture), ["FAIL", "FAIL", "FAIL", "PASS", "PASS"]);
    for (const over of [
      journalOf(...entries, ["rollback-resume", "done"]),
      journalOf(...entries, ["resume", "act"]),
      journalOf(["set-aside", "act"], ["set-aside", "refused", { moved: 0 }]),
    ]) {
      fixture.kube.put(JOURNAL, over);
      assert.deepEqual(new Set(await judgeAll(fixture)), new Set(["NONE"]));
    }
  });

  it("blocks an uninitialised server with the method none (I2)", async () => {
    const fixture = soleRaftFixture();
    Object.assign(fixture.servers["openbao-0"]!.seal, { initialized: false, sealed: true });
    assert.equal(blocks(await judge(fixture, NONE)), true);
  });

  it("ignores, for a source on Raft, the key proof that an earlier attempt with migrate recorded (F24)", async () => {
    const fixture = noted(soleRaftFixture(), "key-proof", { store: "store", fingerprint: "of another key" });
    const { rows } = await judge(fixture, { ...NONE, carry: "restore", stage: "cutover" });
    const row = rows.find(({ check }) => check.id === "key-proven");
    assert.equal(row?.judgement.verdict, "not-applicable");
  });

  it("passes a reseed whose CronJob template exists", async () => {
    assert.deepEqual(complaints(await judge(reseedFixture(), RESEED)), []);
  });

  it("passes a reseed whose journal explains the recorded initialisation, and a new reseed after a rollback (F5)", async () => {
    const going = noted(claimed(reseedFixture(), "kept"), "set-aside", {});
    assert.deepEqual(complaints(await judge(going, RESEED)), []);
    const back = claimed(reseedFixture(), "not-made");
    back.kube.put(JOURNAL, journalOf(["set-aside", "done"], ["rollback-resume", "done"]));
    assert.deepEqual(complaints(await judge(back, RESEED)), []);
  });

  it("accepts placeholders in the key Secret only while the initialisation of a reseed is unfinished (F15)", async () => {
    const fixture = reseedFixture();
    const placeholder = base64(PLACEHOLDER);
    fixture.patch(SECRET, { data: { "unseal-key": placeholder, "root-token": placeholder } });
    const shapes = async () =>
      complaints(await judge(fixture, RESEED)).filter((one) => /^(unseal-key|root-token)-shape/.test(one));
    assert.equal((await shapes()).length, 2);
    fixture.kube.put(JOURNAL, journalOf(["init", "act"]));
    assert.deepEqual(await shapes(), []);
    fixture.kube.put(JOURNAL, journalOf(["init", "act"], ["init", "done"]));
    assert.equal((await shapes()).length, 2, "the new keys were there, and are gone");
  });
});
