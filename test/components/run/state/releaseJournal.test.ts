import assert from "node:assert/strict";
import { discover } from "../../../../components/cli/init/discover.ts";
import { requireOperable } from "../../../../components/cli/servers/unsealPlan.ts";
import { readApplication } from "../../../../components/gate/deliveries/argocd/readApplication.ts";
import { readStatusFacts } from "../../../../components/gate/read/readStatusFacts.ts";
import { blocks, formatReport } from "../../../../components/gate/report.ts";
import { statusOf } from "../../../../components/gate/status/status.ts";
import { inventoryKey, storedInventoryKey } from "../../../../components/openbao/inventory/inventoryStore.ts";
import { PIN_KEY } from "../../../../components/release/argocd/pinnedRelease.ts";
import { pauseSecretPath, secretData } from "../../../../components/release/pause/pauseSecret.ts";
import { LAYERS } from "../../../../components/release/values/layers.ts";
import { readJournalOf, readReleaseJournal } from "../../../../components/run/state/releaseJournal.ts";
import { SETTINGS_NAME, storeSettings } from "../../../../components/run/storedSettings.ts";
import { Journal } from "../../../../components/cluster/journal.ts";
import type { StepContext } from "../../../../components/run/step.ts";
import { removeUnusedInventories } from "../../../../components/steps/inventorySteps.ts";
import {
  configOf,
  LEASE,
  NOW,
  NS,
  raftFixture,
  standaloneFixture,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import { landedWith, UNTIL_STOP, withJournal, type Entries } from "../../../support/fixtures/movedStates.ts";
import { withJournalOf, withNeighbour } from "../../../support/fixtures/neighbours.ts";
import { rendered } from "../../../support/fixtures/sickServers.ts";

const OWN = { namespace: "openbao", release: "openbao" };
const LANDED = landedWith(3);
const PEERS: Entries = [["unseal-0", "done", { peers: [{ address: "first-0.first-internal:8201" }] }]];
const BEGUN: Entries = [["network-probe", "done"]];
const STILL_PAUSED: Entries = [...UNTIL_STOP, ["rollback-resume", "done", { suspended: true }]];
const ROLLED_BACK: Entries = [...STILL_PAUSED, ["rollback-flux", "done"]];
const HARDENING: Entries = [
  ["inventory-harden", "done"],
  ["seal-migration", "act"],
];

const actsOf = (...steps: string[]): Entries =>
  steps.flatMap((step) => ["act", "done"].map((kind) => [step, kind] as const));
const second = (): GateFixture =>
  withNeighbour(rendered(standaloneFixture(), { storage: "file" }), "first", "raft");
const storeSettingsOf = (release: string, { kube }: GateFixture): Promise<void> =>
  storeSettings(kube, configOf({ release }), undefined, false);
const init = ({ kube, access }: GateFixture) => discover(kube, "test", OWN, (_config, read) => read(access));

async function status({ access }: GateFixture) {
  const { facts, config } = await readStatusFacts(configOf(), access, () => false);
  return statusOf(facts, config, { stack: "prod", context: "test" });
}

async function finding(fixture: GateFixture, id = "other-migration") {
  const row = (await fixture.gate()).report.rows.find(({ check }) => check.id === id);
  assert.ok(row);
  return row;
}

const RECORDS: Record<string, (fixture: GateFixture) => unknown> = {
  "the release name in its journal entries": (fixture) => withJournalOf(fixture, ["first", LANDED]),
  "the settings that version 1.1.0 has stored": (fixture) => withJournal(fixture, LANDED),
  "the Raft members that version 1.0.0 has recorded": (fixture) =>
    withJournal(fixture, [...PEERS, ...LANDED]),
};

describe("a second OpenBao release in a namespace whose journal is from a first release", () => {
  for (const [record, land] of Object.entries(RECORDS))
    it(`is shown as available and not migrated, and the gate names the first release, if that is identified by ${record}`, async () => {
      const fixture = second();
      await land(fixture);
      await storeSettingsOf("first", fixture);
      const { facts, config } = await readStatusFacts(configOf(), fixture.access, () => false);
      assert.equal(requireOperable(facts, config).state, "available");
      const { report, observed } = await fixture.gate();
      assert.deepEqual([report.diagnosis.state, observed], ["available", "none"]);
      assert.match(formatReport(report), /Stopped before stage \w+: 1 problem[^]*- other-migration: .*first/);
      const { migration, neighbours } = await init(fixture);
      assert.equal(migration, undefined);
      assert.match(neighbours ?? "", /first/);
      for (const release of ["first", "name-of-its-helm-release"])
        assert.notDeepEqual(await readJournalOf(fixture.kube, { ...config, release }), []);
    });

  it("may begin once the first has landed, and the ConfigMaps that the gate's finding names are deleted", async () => {
    const fixture = withJournalOf(second(), ["first", LANDED]);
    await storeSettingsOf("first", fixture);
    fixture.kube.put(`${NS}/configmaps/${LAYERS.raft}`, {});
    const { remedy } = await finding(fixture);
    assert.ok(
      JSON.stringify(remedy).includes(JSON.stringify(["delete", "configmap", SETTINGS_NAME, LAYERS.raft])),
    );
    fixture.kube.drop(`${NS}/configmaps/${SETTINGS_NAME}`).drop(`${NS}/configmaps/${LAYERS.raft}`);
    assert.equal(blocks((await fixture.gate()).report), false);
    await storeSettingsOf("openbao", fixture);
    assert.equal(blocks((await fixture.gate()).report), false);
  });

  const STATES: readonly [
    title: string,
    state: string | undefined,
    ...Parameters<typeof withJournalOf>[1][],
  ][] = [
    ["is in its cutover", "unfinished", ["first", UNTIL_STOP]],
    ["waits for its merge", "unfinished", ["first", LANDED.slice(0, -1)]],
    ["is in stage harden", "unfinished", ["first", [...LANDED, ...HARDENING]]],
    [
      "has begun stage harden after a run without the config key harden",
      "unfinished",
      ["first", [...LANDED, ["passed-harden", "done"], ...HARDENING]],
    ],
    [
      "has passed stage harden",
      "finished",
      ["first", [...LANDED, ...HARDENING, ["compare-hardened", "done"], ["passed-harden", "done"]]],
    ],
    ["has run stage land again", "finished", ["first", [...LANDED, ...actsOf("network-probe", "land-git")]]],
    ["has added nodes since", "finished", ["first", [...LANDED, ...actsOf("apply-replicas")]]],
    [
      "has cleaned up",
      "finished",
      ["first", [...LANDED, ["cleanup-file-data", "act"], ["cleanup-file-data", "done"]]],
    ],
    [
      "was begun by an older version of the program and has landed",
      "finished",
      [undefined, BEGUN],
      ["first", LANDED],
    ],
    ["was rolled back, but is still paused", "unfinished", ["first", STILL_PAUSED]],
    ["was rolled back", undefined, ["first", ROLLED_BACK]],
    [
      "has only been unsealed since the second release began",
      undefined,
      ["first", LANDED],
      ["openbao", BEGUN],
      ["first", [["unseal-command", "done"]]],
    ],
    ["began after the second release had landed", "later", ["openbao", LANDED], ["first", BEGUN]],
    [
      "was rolled back after the second release had landed",
      "later",
      ["openbao", LANDED],
      ["first", ROLLED_BACK],
    ],
  ];
  for (const [title, state, ...parts] of STATES)
    it(`classifies the other release's migration as ${state === "later" ? "later than its own" : (state ?? "no obstacle")} if that migration ${title}`, async () => {
      const { run, other } = await readReleaseJournal(withJournalOf(second(), ...parts).kube, OWN);
      assert.equal(other?.state, state);
      assert.equal(run?.entries.length, parts.find(([release]) => release === "openbao")?.[1].length ?? 0);
    });

  it("does not claim the first release's unnamed entries from an older version after its own rollback", async () => {
    const { kube } = withJournalOf(second(), [undefined, [...PEERS, ...LANDED]], ["openbao", ROLLED_BACK]);
    assert.equal((await readJournalOf(kube, OWN)).length, ROLLED_BACK.length);
  });

  it("does not get the first release's key Secret from the init command", async () => {
    const fixture = withJournalOf(second(), ["first", LANDED]);
    assert.equal((await init(fixture)).keySecret?.name, "openbao-unseal");
    await storeSettingsOf("first", fixture);
    assert.equal((await init(fixture)).keySecret, undefined);
  });

  it("is told by status to wait for the first migration, whose active run is not shown as its own", async () => {
    const fixture = withJournalOf(second(), ["first", UNTIL_STOP]);
    const spec = { holderIdentity: "run of first", renewTime: NOW.toISOString(), leaseDurationSeconds: 30 };
    fixture.kube.put(LEASE, { spec });
    const { run, next, clients } = await status(fixture);
    assert.deepEqual([run, next.commands, clients.served], [undefined, [], true]);
    assert.match(next.text, /the migration of first in this namespace is not finished/);
    fixture.kube.put(LEASE, { spec: { ...spec, holderIdentity: "own command" } });
    assert.equal((await status(fixture)).run?.holder, "own command");
  });

  for (const [phase, entries] of [
    ["its cutover", UNTIL_STOP],
    ["a rollback", STILL_PAUSED],
  ] as const)
    it(`does not mistake the Argo CD Application that the first release has paused in ${phase} for its own`, async () => {
      const { kube } = withJournalOf(second(), ["first", entries]);
      const path = "/apis/argoproj.io/v1alpha1/namespaces/argocd/applications/first";
      kube.put(path, {}).put(pauseSecretPath("openbao"), { data: secretData(PIN_KEY, { path }) });
      assert.equal(await readApplication(kube, { ...OWN, delivery: "argocd" }), undefined);
    });

  it("is told that the first release must finish its migration or rollback if that rollback is still paused", async () => {
    const { outcome, remedy } = await finding(withJournalOf(second(), ["first", STILL_PAUSED]));
    assert.equal(outcome, "FAIL");
    assert.match(JSON.stringify(remedy), /Finish the migration of first, or its rollback/);
  });
});

describe("a landed release in a namespace where another release's migration has begun since", () => {
  const first = (): GateFixture =>
    withJournalOf(withNeighbour(raftFixture(), "next"), ["openbao", LANDED], ["next", UNTIL_STOP]);

  it("is still shown as complete by status, but the gate lets it run no further stage", async () => {
    const { phase, clients, next } = await status(first());
    assert.deepEqual([phase, clients.served], ["landed", true]);
    assert.match(next.text, /^The migration is complete/);
    const { outcome, judgement } = await finding(first());
    assert.equal(outcome, "FAIL");
    assert.match(judgement.found, /^the migration of next has begun/);
  });

  it("is adopted by init without the other release's stored settings", async () => {
    const fixture = first();
    await storeSettings(fixture.kube, configOf({ release: "next", replicas: 1 }), undefined, false);
    const { migration } = await init(fixture);
    assert.equal(migration?.history.length, LANDED.length);
    assert.notEqual(migration.settings.replicas, 1);
    assert.equal(migration.whyDerived, "the migration of next has replaced them");
  });

  it("does not delete the other migration's inventories when it cleans up after a snapshot", async () => {
    const { kube } = first();
    const key = await inventoryKey(kube, "openbao");
    const journal = new Journal(kube, "openbao", "me", undefined, 0, "openbao");
    await removeUnusedInventories({ kube, journal, input: OWN } as unknown as StepContext);
    assert.deepEqual(await storedInventoryKey(kube, "openbao"), key);
  });
});

describe("the first release of a namespace", () => {
  it("gets a warning from init and the preview that another release on file storage must wait for it", async () => {
    const fixture = withNeighbour(standaloneFixture(), "keeper");
    const { outcome, judgement } = await finding(fixture, "other-releases");
    assert.equal(outcome, "WARN");
    assert.match(judgement.found, /also has keeper on the old storage, and only one release/);
    assert.equal((await init(fixture)).neighbours, judgement.found);
    assert.equal(blocks((await fixture.gate()).report), false);
  });

  for (const [what, fixture] of [
    ["it is the only release", standaloneFixture],
    ["the other release is already on Raft", second],
  ] as const)
    it(`gets no warning about other releases if ${what}`, async () => {
      assert.equal((await finding(fixture(), "other-releases")).outcome, "PASS");
      assert.equal((await init(fixture())).neighbours, undefined);
    });

  it("continues a journal whose entries name no release", async () => {
    const fixture = withJournal(second(), UNTIL_STOP);
    assert.equal((await readJournalOf(fixture.kube, OWN)).length, UNTIL_STOP.length);
    assert.equal((await finding(fixture)).outcome, "PASS");
  });
});
