import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { parse } from "yaml";
import { adoptedStackText } from "../../../../components/cli/init/adoptedStack.ts";
import { adoptionLines, nextLines } from "../../../../components/cli/init/adoptionText.ts";
import { discover } from "../../../../components/cli/init/discover.ts";
import { stackFile, stackValues } from "../../../../components/cli/stackFile.ts";
import { DELIVERIES } from "../../../../components/config/deliveryConfig.ts";
import { parseConfig } from "../../../../components/config/readConfig.ts";
import { SYNC_STATE } from "../../../../components/release/argocd/pinnedRelease.ts";
import { pauseSecretPath } from "../../../../components/release/pause/pauseSecret.ts";
import { settingsSchema, storeSettings } from "../../../../components/run/storedSettings.ts";
import { argocdSource } from "../../../support/fixtures/argocdFixture.ts";
import {
  configOf,
  LEASE,
  NS,
  standaloneFixture,
  STATEFUL_SET,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import {
  landedWith,
  UNTIL_BACKUP,
  UNTIL_STOP,
  UNTIL_UNSEAL,
  withJournal,
  type Entries,
} from "../../../support/fixtures/movedStates.ts";
import { unwatchedCutover } from "../../../support/fixtures/cutover/unwatchedCutover.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

const JOIN = 'retry_join {\n  leader_api_addr = "http://a:8200"\n}\n';
const IN_ROLLBACK: Entries = [
  ...UNTIL_UNSEAL,
  ["unseal-0", "done"],
  ["rollback-begin", "act", { way: "keep-writes" }],
  ["rollback-stop", "act"],
];

/** A cluster without a server pod, whose server config selects Raft. */
function stopped(entries = UNTIL_STOP, tuning = ""): GateFixture {
  const fixture = withJournal(standaloneFixture(), entries);
  const text = `listener "tcp" {\n  tls_disable = 1\n}\nstorage "raft" {\n  path = "/openbao/data"\n${tuning}}\n`;
  fixture.kube
    .drop(`${NS}/pods/openbao-0`)
    .put(`${NS}/configmaps/openbao-config`, { data: { "extraconfig-from-values.hcl": text } });
  return fixture;
}

const find = ({ kube, access }: GateFixture) =>
  discover(kube, "eu", { namespace: "openbao", release: "openbao" }, (_, read) => read(access));

/** @param first the first operator's config, if their release of the program has stored it in the cluster */
async function adopt(fixture: GateFixture, first?: Record<string, unknown>, trustsSettings = false) {
  if (first !== undefined) await storeSettings(fixture.kube, configOf(first), undefined, false);
  const writes = fixture.kube.writes.length;
  const found = await find(fixture);
  const text = adoptedStackText(found, found.migration!, { trustsSettings }, "prod");
  const folder = tempFolder("adopt");
  writeFileSync(stackFile(folder, "prod"), text);
  const result = parseConfig(stackValues(folder, "prod"));
  if (!result.ok) assert.fail(JSON.stringify(result.findings));
  const next = (await nextLines(result.config, fixture.access, { stack: "prod", context: "eu" })).join("\n");
  assert.equal(fixture.kube.writes.length, writes);
  return { ...result.config, text, next };
}

describe("init with a migration that another operator has begun", () => {
  for (const delivery of DELIVERIES)
    it(`adopts the stored settings with delivery ${delivery}`, async () => {
      const first = {
        delivery,
        replicas: 5,
        performanceMultiplier: 2,
        tls: { caSecret: "no", serverName: "bao" },
      };
      const adopted = await adopt(stopped(), first);
      assert.deepEqual(settingsSchema.parse(adopted), settingsSchema.parse(first));
      assert.deepEqual([adopted.stage, adopted.backup?.file], ["cutover", undefined]);
    });

  it("adopts a stored Job image, waiver or inventory.volatile only with the user's consent", async () => {
    const waivers = [
      { check: "rehearsal-evidence", reason: "somebody else has written this", expires: "2026-11-25" },
    ];
    const first = { jobImage: "theirs:1", waivers, inventory: { volatile: ["secret/"] } };
    const careful = await adopt(stopped(), first);
    assert.deepEqual(settingsSchema.parse(careful), settingsSchema.parse({}));
    assert.match(careful.text, /# openbao-migration:jobImage: theirs:1/);
    assert.deepEqual(settingsSchema.parse(await adopt(stopped(), first, true)), settingsSchema.parse(first));
  });

  for (const first of [
    { discardEdits: ["edit-0a1b2c3d"] },
    { keepCache: true },
    { standbyReads: true },
    { keepServices: true },
    { trial: { containers: ["uploader"] } },
    { rehearsal: { maxAgeHours: 8760 } },
  ])
    it(`adopts the stored setting ${JSON.stringify(first)} only with the user's consent`, async () => {
      const careful = await adopt(stopped(), first);
      assert.deepEqual(settingsSchema.parse(careful), settingsSchema.parse({}));
      assert.match(careful.text, /Uncomment this only if you trust it/);
      const settings = settingsSchema.parse(first);
      assert.match(
        adoptionLines({ history: [], settings }).join("\n"),
        RegExp(`^CHECK ${Object.keys(first)[0]}`, "m"),
      );
      assert.deepEqual(settingsSchema.parse(await adopt(stopped(), first, true)), settings);
    });

  it("comments out only the nested field that needs consent, which stays commented out when its parent key is uncommented", async () => {
    const { snapshot, text } = await adopt(stopped(), {
      carry: "restore",
      snapshot: { file: "a.snap", from: "file", maxAgeHours: 900 },
      git: { checkout: ".", helmRelease: "a.yaml", push: true },
    });
    assert.deepEqual(snapshot, { file: "raft.snap", from: "file", maxAgeHours: 24 });
    const uncommented = (lines: string) =>
      parse(lines.replace(/^ {2}# (?=openbao-migration:git| )/gm, "  ")).config;
    assert.equal(uncommented(text)["openbao-migration:git"].push, undefined);
    const trusted = uncommented(text.replace(/# (?=push|maxAge)/g, ""));
    assert.deepEqual(
      [trusted["openbao-migration:git"].push, trusted["openbao-migration:snapshot"].maxAgeHours],
      [true, 900],
    );
  });

  it("asks for no consent to a setting that is stricter than its default", async () => {
    const first = { inventory: { strict: true }, rehearsal: { maxAgeHours: 2 } };
    assert.deepEqual(settingsSchema.parse(await adopt(stopped(), first)), settingsSchema.parse(first));
  });

  it("never adopts the name of another server's HelmRelease", async () => {
    const helmRelease = { namespace: "other", name: "theirs", dependency: "bao" };
    assert.deepEqual((await adopt(stopped(), { helmRelease }, true)).helmRelease, { dependency: "bao" });
  });

  it("configures unsealing by key holders if the first operator had a key file", async () => {
    const { unseal, keyFile } = await adopt(stopped(), { keyFile: "/home/ann/keys" });
    assert.deepEqual([unseal, keyFile], ["people", undefined]);
  });

  it("prints the command that ends the outage, although the dead run's Lease has not expired", async () => {
    const fixture = stopped();
    fixture.kube.put(LEASE, { spec: { holderIdentity: "ann@desk/7", renewTime: "2026-11-24T08:59:59Z" } });
    assert.match((await adopt(fixture)).next, /NOT available[^]*may still be active[^]*stage -- prod \w+$/);
  });

  for (const [when, state] of [
    ["the server's pod is missing", "missing"],
    ["the copy is running", "running"],
    ["the server is sealed", "sealed"],
  ] as const)
    it(`prints only the command unseal if the cutover continues in the cluster without the program, and ${when}`, async () => {
      const { next } = await adopt(unwatchedCutover(state));
      assert.deepEqual(next.match(/^ {2}.*/gm), ["  npm run unseal -- prod"]);
    });

  it("prints the rollback command for as long as the last step of an interrupted rollback is not done", async () => {
    const ended: Entries = [...IN_ROLLBACK, ["rollback-resume", "done"]];
    for (const entries of [IN_ROLLBACK, ended])
      assert.match((await adopt(stopped(entries))).next, /rollback -- prod$/);
    assert.equal((await find(stopped([...ended, ["rollback-flux", "done"]]))).migration, undefined);
  });

  it("derives the settings from the live Raft config if it differs from the older plan in the journal", async () => {
    const plan = {
      carry: "migrate, delivered by another tool",
      replicas: "3",
      timing: "performance_multiplier 1",
    };
    const fixture = stopped(
      [...UNTIL_STOP, ["passed-backup", "done", { plan }]],
      `performance_multiplier = 2\n${JOIN.repeat(5)}`,
    );
    const { carry, delivery, replicas, performanceMultiplier } = await adopt(fixture);
    assert.deepEqual([carry, delivery, replicas, performanceMultiplier], ["migrate", "external", 5, 2]);
  });

  it("keeps the recorded replicas: 1, although the Raft config has three retry_join blocks", async () => {
    const entries: Entries = [...UNTIL_STOP, ["passed-backup", "done", { plan: { replicas: "1" } }]];
    assert.equal((await adopt(stopped(entries, JOIN.repeat(3)))).replicas, 1);
  });

  it("derives from the pause record whether an Argo CD Application is migrated with delivery argocd or external", async () => {
    for (const [annotations, delivery] of [
      [{}, "external"],
      [{ [SYNC_STATE]: "done" }, "argocd"],
    ] as const) {
      const fixture = withJournal(argocdSource(), UNTIL_STOP);
      fixture.kube.put(pauseSecretPath("openbao"), { metadata: { annotations } });
      assert.equal((await adopt(fixture)).delivery, delivery);
    }
  });

  it("adopts a landed migration at stage land, and configures no new backup", async () => {
    const { stage, carry, replicas, backup } = await adopt(stopped(landedWith(5)));
    assert.deepEqual([stage, carry, replicas, backup], ["land", "migrate", 5, undefined]);
  });

  it("does not adopt the migration of another server in the namespace", async () => {
    const fixture = stopped(UNTIL_BACKUP);
    await storeSettings(fixture.kube, configOf({ release: "other" }), undefined, false);
    assert.equal((await find(fixture)).migration, undefined);
  });

  it("fails instead of guessing if the journal cannot be read", async () => {
    const fixture = stopped();
    fixture.kube.fail("get", /journal$/, 403, "Forbidden");
    await assert.rejects(find(fixture), /Forbidden/);
  });

  for (const [name, lineBreak] of [
    ["LF", "\n"],
    ["CR", "\r"],
    ["U+0085", "\u0085"],
    ["U+2028", "\u2028"],
  ] as const)
    it(`does not let a stored string with the line break ${name} inject a key into the stack file`, async () => {
      const line = `a${lineBreak}  openbao-migration:rollback: true`;
      const git = { checkout: ".", helmRelease: line.replace(/[\n\r]/, "") };
      const { inventory, rollback, text } = await adopt(
        stopped(),
        { inventory: { volatile: [line] }, git },
        true,
      );
      assert.equal((await adopt(stopped(), { inventory: { volatile: [line] } })).rollback, false);
      assert.deepEqual([inventory.volatile, rollback], [[line], false]);
      assert.doesNotMatch(text, /[\r\u0085\u2028]/);
    });

  it("shows every adopted setting in full, and asks the user to check jobImage", () => {
    const volatile = [...Array.from({ length: 200 }, (_, n) => `secret/${n}`), "the-last"];
    const settings = { ...settingsSchema.parse({ tls: { caSecret: "their-ca" } }), jobImage: "theirs" };
    const inventory = { ...settings.inventory, volatile };
    const text = adoptionLines({ history: [], settings: { ...settings, inventory } }).join("\n");
    for (const part of [/the-last/, /their-ca/, /CHECK jobImage/]) assert.match(text, part);
  });

  it("lists only the fields of a nested setting that somebody has chosen, by their config keys", () => {
    const settings = settingsSchema.parse({
      rehearsal: { stack: "organization/openbao-migration/dev", maxAgeHours: 9 },
    });
    const listed = adoptionLines({ history: [], settings }).filter((line) => line.startsWith(" "));
    assert.deepEqual(listed, ["  rehearsal.maxAgeHours: 9"]);
  });

  it("does not list the stored setting unseal, because a key file on this machine overrides it", () => {
    const settings = settingsSchema.parse({ unseal: "people", replicas: 5 });
    assert.deepEqual(adoptionLines({ history: [], settings }).slice(-2), [
      "These settings of the migration differ from the defaults:",
      "  replicas: 5",
    ]);
  });

  it("does not adopt the namespace's journal for a server on file storage if the namespace has a second server", async () => {
    const fixture = withJournal(standaloneFixture(), landedWith(3));
    assert.notEqual((await find(fixture)).migration, undefined);
    const template = {
      metadata: { labels: { component: "server" } },
      spec: { containers: [{ name: "openbao" }] },
    };
    fixture.kube.put(`${STATEFUL_SET}-a`, {
      metadata: { name: "openbao-a", namespace: "openbao" },
      spec: { template },
    });
    assert.equal((await find(fixture)).migration, undefined);
  });
});
