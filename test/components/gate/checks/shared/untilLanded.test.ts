import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { parseAllDocuments } from "yaml";
import { KubeError } from "../../../../../components/cluster/kubeClient.ts";
import { readOpenTasks } from "../../../../../components/gate/status/openTasks.ts";
import {
  BATCH,
  configOf,
  NS,
  raftFixture,
  standaloneFixture,
  STATEFUL_SET,
  withServices,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { withChartMonitor, withServerConfig } from "../../../../support/fixtures/monitors.ts";
import { landedWith, sealedInCutover, withJournal } from "../../../../support/fixtures/movedStates.ts";
import { cronJobOf, onDataVolume } from "../../../../support/fixtures/storeFixtures.ts";
import { addFileBackup, VELERO } from "../../../../support/fixtures/veleroFixtures.ts";
import { gateFindings, gateRow } from "../../../../support/gate/gateRow.ts";

const LAND = { stage: "land" };
const PAUSED = { metadata: { annotations: { "openbao-raft-migration/paused": "me" } } };
const VERIFIED = landedWith(3).slice(0, -2);
const verified = () => withJournal(raftFixture(), VERIFIED);
const outcomeOf = async (fixture: GateFixture, id: string, values = {}) =>
  (await gateRow(fixture, id, { ...LAND, ...values })).outcome;

const withTar = (fixture: GateFixture) =>
  fixture.patch(`${BATCH}/cronjobs/tar`, { ...PAUSED, ...cronJobOf(onDataVolume(true), { suspend: true }) });
const withSchedule = (template: object) => (fixture: GateFixture) =>
  fixture.patch("/apis/velero.io/v1/schedules/nightly", { spec: { template } });
const withAuditJob = (pod: object) => (fixture: GateFixture) =>
  fixture
    .patch(STATEFUL_SET, {
      spec: { volumeClaimTemplates: ["data", "audit"].map((name) => ({ metadata: { name } })) },
    })
    .patch(`${BATCH}/cronjobs/export`, cronJobOf(pod));
const ON_AUDIT = {
  containers: [{ volumeMounts: [{ name: "logs" }] }],
  volumes: [{ name: "logs", persistentVolumeClaim: { claimName: "audit-openbao-0" } }],
};

const BACKUPS = {
  "a CronJob that packs the data volume": withTar,
  "a Velero Backup of the volume's files": (fixture: GateFixture) => addFileBackup(fixture),
  "a Velero Schedule that copies every volume's files": withSchedule({ defaultVolumesToFsBackup: true }),
  "a Velero Schedule with a hook": withSchedule({
    hooks: { resources: [{ pre: [{ exec: { command: ["sync"] } }] }] },
  }),
};

describe("a protection that does not work with three servers", () => {
  for (const [title, id, plant] of [
    ...Object.entries(BACKUPS).map(([title, plant]) => [title, "volume-users", plant] as const),
    ["an export of the first audit log", "volume-users", withAuditJob(ON_AUDIT)],
    [
      "the chart's ServiceMonitor",
      "servers-scraped",
      (fixture: GateFixture) => withChartMonitor(fixture, { storage: "raft" }),
    ],
  ] as const)
    it(`stops stage land, but no earlier stage and no migration that has landed: ${title}`, async () => {
      const waivers = [{ check: id, reason: "We have decided so", expires: "2026-12-01" }];
      const halfLanded = withJournal(raftFixture(), [...VERIFIED, ["resume", "act"]]);
      assert.deepEqual(
        [
          await outcomeOf(plant(verified()), id, { stage: "verify" }),
          await outcomeOf(plant(verified()), id),
          await outcomeOf(plant(verified()), id, { waivers }),
          await outcomeOf(plant(halfLanded), id),
          await outcomeOf(plant(withJournal(raftFixture(), landedWith(3))), id),
        ],
        ["LATER", "FAIL", "WAIVED", "WARN", "DONE"],
      );
    });

  it("stops a run from the start to stage land, and says to end it with stage verify", async () =>
    assert.match(
      await gateFindings(withTar(standaloneFixture()), LAND),
      /Fix these first:\n- volume-users: CronJob tar[^]*openbao-migration:stage verify/,
    ));

  it("lets a run end an outage, but not go on to stage land", async () => {
    assert.equal(await outcomeOf(withTar(sealedInCutover()), "volume-users", { stage: "verify" }), "LATER");
    assert.equal(await outcomeOf(withTar(sealedInCutover()), "volume-users"), "FAIL");
  });

  for (const [title, plant] of Object.entries(BACKUPS))
    it(`is replaced by the manual's CronJob for snapshots, even while that is paused: ${title}`, async () => {
      const manifest = readFileSync("docs/snapshot-cronjob.yaml", "utf8");
      const { spec } = parseAllDocuments(manifest).at(-1)!.toJS();
      const fixture = plant(verified()).patch(`${BATCH}/cronjobs/raft-snapshots`, {
        ...PAUSED,
        spec: { ...spec, suspend: true },
      });
      assert.equal(await outcomeOf(fixture, "volume-users"), "PASS");
    });

  for (const [title, address] of [
    ["a server that is not known to be this one", "https://vault.corp.example:8200"],
    ["the active Service, which the Helm values disable", "http://openbao-active:8200"],
  ] as const)
    it(`is not replaced by a CronJob that takes snapshots of ${title}`, async () => {
      const manifest = readFileSync("docs/snapshot-cronjob.yaml", "utf8");
      const { spec } = parseAllDocuments(manifest.replace("http://openbao-active:8200", address))
        .at(-1)!
        .toJS();
      const fixture = withServices(withTar(verified()), false).patch(`${BATCH}/cronjobs/raft-snapshots`, {
        spec,
      });
      fixture.kube.drop(`${NS}/services/openbao-active`);
      assert.equal(await outcomeOf(fixture, "volume-users"), "FAIL");
    });

  it("is among the tasks after stage land if it is a Velero Backup", async () => {
    const fixture = addFileBackup(withJournal(raftFixture(), landedWith(3)));
    const tasks = await readOpenTasks(configOf(), fixture.access);
    assert.ok(tasks.some(({ text }) => text === "Velero copies the data volume (Backup daily)."));
  });
});

describe("stage land", () => {
  it("accepts a Velero Schedule that leaves out the server's files", async () => {
    const copiesFiles = { defaultVolumesToFsBackup: true };
    for (const template of [
      {},
      { ...copiesFiles, includedNamespaces: ["shop"] },
      { ...copiesFiles, labelSelector: { matchLabels: { app: "postgres" } } },
    ])
      assert.equal(await outcomeOf(withSchedule(template)(verified()), "volume-users"), "PASS");
  });

  it("only warns of a monitor that has never had metrics, and of a script that prints the server's log", async () => {
    const monitored = withChartMonitor(verified(), { storage: "raft" });
    withServerConfig(monitored, { storage: "raft", telemetry: "" });
    assert.equal(await outcomeOf(monitored, "servers-scraped"), "WARN");
    const printsLog = withAuditJob({ containers: [{ args: ["kubectl logs openbao-0"] }] });
    assert.equal(await outcomeOf(printsLog(verified()), "volume-users"), "WARN");
  });

  for (const [status, outcome] of [
    [403, "PASS"],
    [500, "UNKNOWN"],
  ] as const)
    it(`has the outcome ${outcome} if the list of Velero's Backups answers ${status}`, async () => {
      const fixture = verified();
      for (const path of [`${VELERO}/backups`, "/apis/velero.io/v1/backups"])
        fixture.kube.answer("get", path, () => {
          throw new KubeError("no list", status, "Failure");
        });
      assert.equal(await outcomeOf(fixture, "volume-users"), outcome);
    });
});
