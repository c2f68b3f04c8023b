import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { OUR_LABELS } from "../../../components/cluster/fieldOwners.ts";
import { backupExclusionsOf } from "../../../components/cluster/ownSecret.ts";
import { PROJECT_ROOT } from "../../../components/config/projectRoot.ts";
import { inventoryKey } from "../../../components/openbao/inventory/inventoryStore.ts";
import { backUpKeySecret } from "../../../components/openbao/keys/keySecretWriter.ts";
import { PAUSE_SECRET, writePauseSecret } from "../../../components/release/pause/pauseSecret.ts";
import { correctEarlierSecrets } from "../../../components/steps/earlierSecrets.ts";
import { StepFixture } from "../../support/fixtures/stepContext.ts";

const SECRETS = "/api/v1/namespaces/openbao/secrets";
const EXCLUDE = "velero.io/exclude-from-backup";
const data = { "unseal-key": btoa("0e".repeat(32)), "root-token": btoa("token") };

function withKeySecret(step: string, labels = {}) {
  const fixture = new StepFixture(step);
  const metadata = {
    labels: { app: "bao", ...labels },
    annotations: { "k8up.io/backup": "false", owner: "a" },
  };
  fixture.kube.put(`${SECRETS}/openbao-unseal`, { metadata, data });
  return fixture;
}

async function backedUp({ kube }: StepFixture) {
  const secrets = await kube.list(SECRETS, { labelSelector: `${EXCLUDE}!=true` });
  return secrets.map(({ metadata }) => metadata?.name).filter((name) => name?.startsWith("openbao-"));
}

describe("the Secrets that the program creates", () => {
  it("stay out of Velero's backups, and a copy of the key Secret inherits its other exclusions", async () => {
    const fixture = withKeySecret("pause");
    const { kube, context } = fixture;
    const copy = await backUpKeySecret(kube, "openbao", context.input.keySecret);
    await inventoryKey(kube, "openbao");
    await writePauseSecret(context, {});
    assert.deepEqual(await backedUp(fixture), ["openbao-unseal"]);
    const { metadata } = await kube.get(`${SECRETS}/${copy?.name}`);
    assert.deepEqual(metadata?.annotations, { "k8up.io/backup": "false" });
  });

  it("inherit what excludes from a backup, and nothing that includes", () => {
    const excluding = {
      "no-backup": "",
      backup: "false",
      "example.com/exclude": "true",
      "backup-policy": "none",
    };
    const others = { "example.com/backup": "true", "skip-backup": "false", enabled: "false" };
    assert.deepEqual(backupExclusionsOf({ metadata: { labels: { ...excluding, ...others } } }), {
      labels: excluding,
    });
  });

  it("are all built by ownSecret", () => {
    const folder = join(PROJECT_ROOT, "components");
    const files = readdirSync(folder, { recursive: true, encoding: "utf8" }).filter(
      (file) =>
        file.endsWith(".ts") && /"v1",\s+kind: "Secret"/.test(readFileSync(join(folder, file), "utf8")),
    );
    // The first is a manifest for Git, and the last updates existing Secrets.
    assert.deepEqual(files.sort(), [
      "checkout/sopsSecret.ts",
      "cluster/ownSecret.ts",
      "steps/earlierSecrets.ts",
    ]);
  });
});

describe("the Secrets of an earlier release", () => {
  function earlier(step: string) {
    const fixture = withKeySecret(step, OUR_LABELS);
    fixture.kube
      .put(`${SECRETS}/openbao-unseal-kept-1`, { metadata: { labels: OUR_LABELS }, immutable: true, data })
      .put(`${SECRETS}/${PAUSE_SECRET}`, {})
      .put(`${SECRETS}/openbao-tls`, {});
    return fixture;
  }

  for (const step of ["passed-network", "passed-land", "rollback-resume"])
    it(`are excluded from backups after step ${step}, once, and the user's own are left alone`, async () => {
      const fixture = earlier(step);
      await correctEarlierSecrets(fixture.context);
      await correctEarlierSecrets(fixture.context);
      assert.deepEqual((await backedUp(fixture)).sort(), ["openbao-tls", "openbao-unseal"]);
      assert.equal(fixture.kube.writes.length, 2);
      assert.partialDeepStrictEqual(fixture.kube.peek(`${SECRETS}/openbao-unseal-kept-1`), {
        metadata: { annotations: { "k8up.io/backup": "false" } },
        data,
      });
      assert.match(
        fixture.said.join("\n"),
        /openbao-unseal-kept-1. Backups from before today may contain it/,
      );
    });

  it("cause a warning, and no failure, if they cannot be changed", async () => {
    const { kube, context, said } = earlier("passed-land");
    kube.fail("replace", /secrets/, 403);
    await correctEarlierSecrets(context);
    assert.match(said.join("\n"), /^warning: .* so backups may contain them/);
  });
});
