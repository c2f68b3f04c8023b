import assert from "node:assert/strict";
import { configSchema } from "../../../components/config/configSchema.ts";
import {
  readSettings,
  SETTINGS_NAME,
  settingsSchema,
  storeSettings,
} from "../../../components/run/storedSettings.ts";
import { FakeKube } from "../../support/fakes/fakeKube.ts";
import { configOf, NS } from "../../support/fixtures/gateFixture.ts";

const PATH = `${NS}/configmaps/${SETTINGS_NAME}`;

async function store(kube: FakeKube, values: Record<string, unknown>, isPastStop = false) {
  await storeSettings(kube, configOf(values), await readSettings(kube, "openbao"), isPastStop);
  return readSettings(kube, "openbao");
}

describe("the settings that are stored in the cluster for other operators", () => {
  it("leave out only the config keys that are local, sensitive, or request an action such as a rollback", () => {
    assert.equal(
      Object.keys(configSchema.shape)
        .filter((key) => !(key in settingsSchema.shape))
        .sort()
        .join(" "),
      "backup cleanup context harden keyFile namespace namespaceUid rollback stage tokenFile valuesFile",
    );
  });

  it("have no local path and no seal block", async () => {
    const kube = new FakeKube();
    const stored = await store(kube, {
      context: "private",
      keyFile: "private",
      tokenFile: "private",
      valuesFile: "private",
      backup: { file: "private" },
      snapshot: { file: "private" },
      inventory: { namesFile: "private" },
      git: { checkout: "private", values: "values.yaml" },
      harden: { seal: { stanza: "private" } },
    });
    assert.equal(stored?.settings?.git?.values, "values.yaml");
    assert.doesNotMatch(JSON.stringify(kube.peek(PATH)), /private/);
  });

  it("are written only when they change, however long they are", async () => {
    const kube = new FakeKube();
    const inventory = { volatile: Array.from({ length: 100 }, () => "a".repeat(500)) };
    await store(kube, { inventory });
    await store(kube, { inventory, stage: "land" });
    assert.equal(kube.writes.length, 1);
    assert.equal((await store(kube, { replicas: 5 }))?.settings?.replicas, 5);
  });

  it("keep the names of the Git files when somebody without a checkout continues", async () => {
    const kube = new FakeKube();
    await store(kube, { git: { checkout: ".", values: "v.yaml" } });
    const stored = await store(kube, {}, true);
    assert.deepEqual([stored?.settings?.git?.values, stored?.coversCutover], ["v.yaml", true]);
  });

  for (const [what, text, fault] of [
    ["is not valid JSON", "{", /not valid JSON/],
    ["is the JSON value null", "null", /their format/],
    ["has an unknown format version", '{"format":2}', /their format/],
    [
      "has an invalid number of replicas",
      '{"format":1,"coversCutover":true,"settings":{"replicas":2}}',
      /^settings.replicas is not valid$/,
    ],
    ["is too long", " ".repeat(300_000), /longer than/],
  ] as const)
    it(`are reported as invalid, and are replaced, if their text ${what}`, async () => {
      const kube = new FakeKube().put(PATH, { data: { "settings.json": text } });
      assert.match((await readSettings(kube, "openbao"))?.fault ?? "", fault);
      assert.equal((await store(kube, {}, true))?.coversCutover, false);
    });
});
