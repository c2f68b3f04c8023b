import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseConfig } from "../../../../config.ts";
import { blocks, formatReport, type GateReport } from "../../../../components/gate/report.ts";
import { trialConfig } from "../../../../components/openbao/config/loopbackConfig.ts";
import { raftConfig } from "../../../../components/openbao/config/raftConfig.ts";
import { containsCredential } from "../../../../components/openbao/config/targetValues.ts";
import { NONE, soleRaftFixture } from "../../../support/fixtures/carryFixtures.ts";
import { keyShares } from "../../../support/fixtures/sharedSeal.ts";
import {
  base64,
  configOf,
  journalled,
  ROOT_TOKEN,
  SECRET,
  standaloneFixture,
  UNSEAL_KEY,
  type GateFixture,
} from "../../../support/fixtures/gateFixture.ts";
import { tempFolder } from "../../../support/tempFolder.ts";

const AUTO = { type: "awskms", recovery_seal: true, t: 3, n: 5 };

/** Returns a healthy source with these fields in its seal status. */
function sealed(seal: object, fixture = standaloneFixture()): GateFixture {
  Object.assign(fixture.servers["openbao-0"]!.seal, seal);
  return fixture;
}

async function judge(fixture: GateFixture, values: Record<string, unknown> = {}): Promise<GateReport> {
  return (await fixture.gate(configOf({ stage: "verify", ...values }))).report;
}

function found(report: GateReport): string[] {
  return report.rows
    .filter(({ outcome }) => ["FAIL", "UNKNOWN"].includes(outcome))
    .map(({ check, judgement }) => `${check.id}: ${judgement.found}`);
}

describe("the gate, for different kinds of seal,", () => {
  const folder = tempFolder("gate-seal");
  const tokenFile = join(folder, ".vault-token");
  before(() => writeFileSync(tokenFile, `${ROOT_TOKEN}\n`));

  it("requires no unseal key with auto-unseal, and says that stage backup tests the seal", async () => {
    const fixture = sealed(AUTO);
    fixture.kube.put(SECRET, { data: { "root-token": base64(ROOT_TOKEN) } });
    const report = await judge(fixture);
    assert.deepEqual(found(report), []);
    assert.match(formatReport(report), /unseal themselves \(seal type awskms\)\. Stage backup tests this/);
  });

  it("requires no key Secret if the token is in a file, and the server uses auto-unseal or key holders", async () => {
    for (const [seal, values] of [
      [AUTO, {}],
      [{ t: 3, n: 5 }, { unseal: "people" }],
    ] as const) {
      const fixture = sealed(seal);
      fixture.kube.drop(SECRET);
      assert.deepEqual(found(await judge(fixture, { ...values, tokenFile })), []);
    }
  });

  it("lists when key holders must unseal which pod, and says that the outage lasts until they do", async () => {
    const text = formatReport(await judge(sealed({ t: 3, n: 5 }), { unseal: "people" }));
    assert.match(text, /3 of 5 key shares are needed each time/);
    assert.match(
      text,
      /backup, round 2 of 6: .*\n.*\n +cutover, round 3 of 6: openbao-0 starts on Raft\. OpenBao is unavailable/,
    );
    assert.match(text, /replicas, round 5 of 6: openbao-2 joins/);
    assert.equal(
      formatReport(await judge(standaloneFixture())).includes("How the servers are unsealed"),
      false,
    );
  });

  it("accepts the key shares that the config names only if they reach the threshold", async () => {
    const names = ["a", "b", "c"];
    const fixture = sealed({ t: 2, n: 3 });
    const shares = keyShares(UNSEAL_KEY).map((share, at) => [names[at]!, base64(share)]);
    fixture.kube.put(SECRET, { data: { ...Object.fromEntries(shares), "root-token": base64(ROOT_TOKEN) } });
    assert.deepEqual(found(await judge(fixture, { keySecret: { unsealKey: names } })), []);
    Object.assign(fixture.servers["openbao-0"]!.seal, { t: 4, n: 5 });
    assert.match(
      found(await judge(fixture, { keySecret: { unsealKey: names } })).join(),
      /seal-one-share: .*threshold 4/,
    );
  });

  it("remembers from the journal that a stopped server uses auto-unseal, and so requires no key during the outage", async () => {
    const fixture = sealed(AUTO);
    journalled(fixture, "key-proof", { store: "s", opener: "itself" });
    fixture.kube.put(SECRET, { data: { "root-token": base64(ROOT_TOKEN) } });
    fixture.servers["openbao-0"]!.up = false;
    const asked = found(await judge(fixture)).filter((one) =>
      /^(key-secret-present|unseal-key-shape)/.test(one),
    );
    assert.deepEqual(asked, []);
  });

  it("refuses the migration method restore for a server with auto-unseal", async () => {
    const report = await judge(sealed(AUTO, soleRaftFixture()), { ...NONE, carry: "restore" });
    assert.match(
      found(report).join(),
      /seal-one-share: the servers unseal themselves \(awskms\), and the migration method restore/,
    );
    assert.equal(blocks(report), true);
  });

  it("refuses a reseed with key holders, a token file or several shares, and a share that is named twice", () => {
    const findings = (values: Record<string, unknown>) => {
      const result = parseConfig({ stage: "network", ...values });
      return result.ok ? [] : result.findings.map(({ key }) => key.split(":")[1]);
    };
    const reseed = { carry: "reseed", reseed: { jobs: [{ name: "x" }] } };
    assert.deepEqual(findings({ unseal: "people" }), []);
    assert.deepEqual(findings({ ...reseed, unseal: "people" }), ["unseal"]);
    assert.deepEqual(findings({ ...reseed, tokenFile, keySecret: { unsealKey: ["a", "b"] } }), [
      "keySecret.unsealKey",
      "tokenFile",
    ]);
    assert.deepEqual(findings({ keySecret: { unsealKey: ["a", "a"] } }), ["keySecret.unsealKey"]);
  });

  it("does not print a key share that was put into the config by mistake", () => {
    const [share = ""] = keyShares();
    const result = parseConfig({ stage: "network", keySecret: { unsealKey: [share, "b"] } });
    assert.equal(result.ok, false);
    assert.equal(JSON.stringify(result.ok || result.findings).includes(share), false);
  });
});

describe("the seal stanza of the server config", () => {
  const seal = 'seal "transit" {\n  address = "https://kms:8200"\n  key_name = "openbao"\n}\n';
  const source = `listener "tcp" {\n  address = "[::]:8200"\n  tls_disable = 1\n}\nstorage "file" {\n  path = "/openbao/data"\n}\n${seal}`;
  const server = { path: "/scratch/raft", nodeId: "openbao-0", address: "openbao-0:8201" };
  const trial = (config: string) => trialConfig(config, { ...server, maxEntryBytes: 1, rawStorage: false });

  it("is copied unchanged into the Raft config and the config of the trial migration", () => {
    assert.ok(
      String(raftConfig(source, { release: "openbao", namespace: "openbao", replicas: 3 })).includes(seal),
    );
    assert.ok(trial(source).includes(seal.trimEnd()));
  });

  it("keeps plugin_directory in the config of the trial migration, with or without a KMS plugin", () => {
    const plugins = 'plugin_directory = "/openbao/plugins"\n';
    assert.equal(trial(source + plugins).includes("plugin_directory"), true);
    const kms = 'plugin "kms" "transit" {\n  command = "kms"\n}\n';
    assert.equal(trial(source + plugins + kms).includes("plugin_directory"), true);
  });

  it("counts as containing a credential if it has the key itself, but not if it refers to a file or a variable", () => {
    const key = (value: string) => `seal "static" {\n  current_key_id = "1"\n  current_key = "${value}"\n}\n`;
    assert.equal(containsCredential(key("c2VjcmV0")), true);
    for (const place of ["file:///keys/seal", "env://SEAL_KEY"])
      assert.equal(containsCredential(key(place)), false);
  });
});
