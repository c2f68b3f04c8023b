import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseConfig } from "../../../../config";
import { blocks, formatReport, type GateReport } from "../../../../components/gate/report";
import { trialConfig } from "../../../../components/openbao/config/loopbackConfig";
import { raftConfig } from "../../../../components/openbao/config/raftConfig";
import { containsCredential } from "../../../../components/openbao/config/targetValues";
import { NONE, soleRaftFixture } from "../../../support/fixtures/carryFixtures";
import { keyShares } from "../../../support/fixtures/sharedSeal";
import {
  base64,
  configOf,
  journalled,
  ROOT_TOKEN,
  SECRET,
  standaloneFixture,
  UNSEAL_KEY,
  type GateFixture,
} from "../../../support/fixtures/gateFixture";
import { tempFolder } from "../../../support/tempFolder";

const AUTO = { type: "awskms", recovery_seal: true, t: 3, n: 5 };

/** A healthy source with another seal. */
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

describe("the gate and the seal", () => {
  const folder = tempFolder("gate-seal");
  const tokenFile = join(folder, ".vault-token");
  before(() => writeFileSync(tokenFile, `${ROOT_TOKEN}\n`));

  it("asks a server with auto-unseal for no key, and says what proves its seal", async () => {
    const fixture = sealed(AUTO);
    fixture.kube.put(SECRET, { data: { "root-token": base64(ROOT_TOKEN) } });
    const report = await judge(fixture);
    assert.deepEqual(found(report), []);
    assert.match(formatReport(report), /unseal themselves \(seal type awskms\)\. Stage backup tests this/);
  });

  it("asks for no key Secret at all where the token is in a file", async () => {
    for (const [seal, values] of [
      [AUTO, {}],
      [{ t: 3, n: 5 }, { unseal: "people" }],
    ] as const) {
      const fixture = sealed(seal);
      fixture.kube.drop(SECRET);
      assert.deepEqual(found(await judge(fixture, { ...values, tokenFile })), []);
    }
  });

  it("says when people are needed, for which pods, and that the outage waits for them", async () => {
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

  it("takes the key shares that the config names, if they are enough", async () => {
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

  it("remembers an auto-unseal while the server is down, so that no key is asked for in the outage", async () => {
    const fixture = sealed(AUTO);
    journalled(fixture, "key-proof", { store: "s", opener: "itself" });
    fixture.kube.put(SECRET, { data: { "root-token": base64(ROOT_TOKEN) } });
    fixture.servers["openbao-0"]!.up = false;
    const asked = found(await judge(fixture)).filter((one) =>
      /^(key-secret-present|unseal-key-shape)/.test(one),
    );
    assert.deepEqual(asked, []);
  });

  it("refuses a new store for a seal whose key nobody has here", async () => {
    const report = await judge(sealed(AUTO, soleRaftFixture()), { ...NONE, carry: "restore" });
    assert.match(
      found(report).join(),
      /seal-one-share: the servers unseal themselves \(awskms\), and the migration method restore/,
    );
    assert.equal(blocks(report), true);
  });

  it("refuses in the config what cannot go together", () => {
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

  it("shows no key share that was put into the config by mistake", () => {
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

  it("goes to Raft and to the trial as it is", () => {
    assert.ok(
      String(raftConfig(source, { release: "openbao", namespace: "openbao", replicas: 3 })).includes(seal),
    );
    assert.ok(trial(source).includes(seal.trimEnd()));
  });

  it("has its plugin in the trial, too, as every mount has its own", () => {
    const plugins = 'plugin_directory = "/openbao/plugins"\n';
    assert.equal(trial(source + plugins).includes("plugin_directory"), true);
    const kms = 'plugin "kms" "transit" {\n  command = "kms"\n}\n';
    assert.equal(trial(source + plugins + kms).includes("plugin_directory"), true);
  });

  it("holds a credential where the key itself stands in it, and none where a file or a variable has it", () => {
    const key = (value: string) => `seal "static" {\n  current_key_id = "1"\n  current_key = "${value}"\n}\n`;
    assert.equal(containsCredential(key("c2VjcmV0")), true);
    for (const place of ["file:///keys/seal", "env://SEAL_KEY"])
      assert.equal(containsCredential(key(place)), false);
  });
});
