import assert from "node:assert/strict";
import { rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { checks } from "../../../../../../components/gate/checks/checks.ts";
import { formatReport } from "../../../../../../components/gate/report.ts";
import { gitIn, gitTemplate, type Git } from "../../../../../support/fixtures/gitTemplate.ts";
import {
  base64,
  configOf,
  standaloneFixture,
  UNSEAL_KEY,
} from "../../../../../support/fixtures/gateFixture.ts";
import { tempFolder } from "../../../../../support/tempFolder.ts";

const OTHER = "ab".repeat(32);

const repository = gitTemplate("gate-key-copies", (folder, git) => {
  const text = "kind: HelmRelease\nmetadata: {name: openbao}\n# openbao-unseal\n";
  writeFileSync(join(folder, "release.yaml"), text);
  git("add", "release.yaml");
});

describe("the check for copies of the key Secret in Git (H6)", () => {
  let folder: string;

  beforeEach(() => {
    folder = repository();
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  const git: Git = (...words) => gitIn(folder)(...words);

  function add(path: string, text: string): void {
    writeFileSync(join(folder, path), text);
    git("add", "-f", path);
  }

  function secret(fields: object): string {
    return JSON.stringify({
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "openbao-unseal" },
      ...fields,
    });
  }

  async function look(among = checks, more: object = {}, id = "key-copies") {
    const git = { checkout: folder, helmRelease: "release.yaml" };
    const config = configOf({ stage: "cutover", git, ...more });
    const { report } = await standaloneFixture().gate(config, among);
    const row = report.rows.find((one) => one.check.id === id);
    return { outcome: row?.outcome, found: row?.judgement.found ?? "", text: formatReport(report) };
  }

  it("passes if the checkout has no copy", async () => {
    assert.deepEqual([(await look()).outcome, (await look()).found], ["PASS", "none in Git"]);
  });

  it("passes if the copies contain the live key, as data or as stringData", async () => {
    add("a.yaml", secret({ data: { "unseal-key": base64(UNSEAL_KEY) } }));
    add("b.yml", `---\nkind: ConfigMap\n---\n${secret({ stringData: { "unseal-key": `${UNSEAL_KEY}\n` } })}`);
    assert.deepEqual([(await look()).outcome, (await look()).found], ["PASS", "2 equal"]);
  });

  const plants: [string, object, RegExp][] = [
    [
      "a copy with another key",
      { data: { "unseal-key": base64(OTHER) } },
      /k\.yaml: contains a different key/,
    ],
    ["a copy without a key", { data: {} }, /k\.yaml: contains no key/],
    [
      "a copy that is encrypted with SOPS",
      { data: { "unseal-key": "ENC[AES256_GCM,data:x]" }, sops: { version: "3" } },
      /k\.yaml: encrypted/,
    ],
  ];
  for (const [title, fields, found] of plants) {
    it(`warns about ${title}, which only the key-copies checks report, and prints no key`, async () => {
      add("k.yaml", secret(fields));
      const seen = await look();
      assert.equal(seen.outcome, "WARN");
      assert.match(seen.found, found);
      assert.ok(!seen.text.includes(OTHER) && !seen.text.includes(UNSEAL_KEY));
      const without = await look(checks.filter((check) => !check.id.startsWith("key-copies")));
      assert.doesNotMatch(without.text, found);
    });
  }

  it("asks the user to compare an encrypted copy by hand", async () => {
    add("k.yaml", secret({ data: { "unseal-key": "ENC[AES256_GCM,data:x]" }, sops: { version: "3" } }));
    assert.match((await look()).text, /compare\s+it\s+yourself/);
  });

  describe("has a companion, the check key-copies-generation for a copy with other keys than the cluster's Secret (H6, I49), which", () => {
    const generation = async (more: object = {}) => {
      const { outcome, found, text } = await look(checks, more, "key-copies-generation");
      return { outcome, found, text };
    };

    it("blocks the cutover, unless the check is waived with a reason", async () => {
      add("k.yaml", secret({ data: { "unseal-key": base64(OTHER) } }));
      const seen = await generation();
      assert.deepEqual([seen.outcome, seen.found], ["FAIL", "k.yaml: contains a different key"]);
      assert.ok(!seen.text.includes(OTHER) && !seen.text.includes(UNSEAL_KEY));
      const waiver = {
        check: "key-copies-generation",
        reason: "of the other cluster",
        expires: "2026-12-31",
      };
      assert.equal((await generation({ waivers: [waiver] })).outcome, "WAIVED");
    });

    it("does not block if the copy is encrypted, or if a reseed will make new keys", async () => {
      add("k.yaml", secret({ data: { "unseal-key": "ENC[AES256_GCM,data:x]" }, sops: { version: "3" } }));
      assert.equal((await generation()).outcome, "PASS");
      add("k.yaml", secret({ data: { "unseal-key": base64(OTHER) } }));
      const reseed = { jobs: [{ kind: "CronJob", name: "fill", rebuilds: [] }], discard: [] };
      assert.equal((await generation({ carry: "reseed", reseed })).outcome, "NONE");
    });
  });

  it("does not follow a symbolic link that leads out of the checkout", async () => {
    const outside = tempFolder("gate-outside");
    writeFileSync(join(outside, "s.yaml"), secret({ data: { "unseal-key": base64(OTHER) } }));
    symlinkSync(join(outside, "s.yaml"), join(folder, "openbao-unseal.yaml"));
    git("add", "openbao-unseal.yaml");
    assert.equal((await look()).outcome, "PASS");
  });

  it("warns, and does not crash, if the folder is not a Git repository", async () => {
    rmSync(join(folder, ".git"), { recursive: true });
    assert.equal((await look()).outcome, "WARN");
  });
});
