import assert from "node:assert/strict";
import { utimesSync } from "node:fs";
import { parseConfig } from "../../../../../components/config/readConfig.ts";
import { planPartsOf } from "../../../../../components/gate/derived/planParts.ts";
import { formatReport } from "../../../../../components/gate/report.ts";
import { keyFingerprint } from "../../../../../components/openbao/keys/proveKey.ts";
import { stepInput } from "../../../../support/fixtures/stepInputs.ts";
import { keySecretVersion } from "../../../../../components/stages/backupStage.ts";
import {
  configOf,
  journalled,
  ROOT_TOKEN,
  SECRET,
  standaloneFixture,
  type GateFixture,
} from "../../../../support/fixtures/gateFixture.ts";
import { initOutput, keyFileWith } from "../../../../support/fixtures/keyFiles.ts";
import { keyShares } from "../../../../support/fixtures/sharedSeal.ts";
import { STEP_KEY } from "../../../../support/fixtures/stepContext.ts";

const SHARES = keyShares();
const WHOLE = JSON.stringify({ unseal_keys_hex: SHARES, root_token: ROOT_TOKEN });

/** Returns a healthy source without a key Secret. */
function source(seal: object = { t: 2, n: 3 }): GateFixture {
  const fixture = standaloneFixture();
  Object.assign(fixture.servers["openbao-0"]!.seal, seal);
  fixture.kube.drop(SECRET);
  return fixture;
}

async function preview(fixture: GateFixture, keyFile: string, values: Record<string, unknown> = {}) {
  const { report, state } = await fixture.gate(configOf({ stage: "network", keyFile, ...values }));
  const text = formatReport(report).replace(/\s+/g, " ");
  const all = text + JSON.stringify(state);
  assert.ok(![...SHARES, STEP_KEY, ROOT_TOKEN].some((key) => all.includes(key)), "a key has leaked");
  const failed = report.rows
    .filter(({ outcome }) => ["FAIL", "UNKNOWN", "LATER"].includes(outcome))
    .filter(({ check }) => check.severity === "block")
    .map(({ check, judgement }) => `${check.id}: ${judgement.found}`);
  return { text, failed: failed.join("\n"), state };
}

describe("the gate with a key file", () => {
  it("needs no Secret", async () => {
    const { failed } = await preview(source(), keyFileWith(WHOLE));
    assert.equal(failed, "");
  });

  const withToken = (shares: readonly string[]) => JSON.stringify({ keys: shares, root_token: ROOT_TOKEN });
  const mistyped = [SHARES[0]!, `ff${SHARES[1]!.slice(2)}`, SHARES[2]!];
  for (const [what, content, seal, found] of [
    [
      "too few shares",
      withToken(SHARES.slice(0, 1)),
      { t: 2, n: 3 },
      /^key-file: .* has 1 key share, but the server needs 2$/,
    ],
    ["more shares than the server has", WHOLE, { t: 2, n: 2 }, /^key-file: .*the server has only 2, .*$/],
    ["shares with another threshold", WHOLE, { t: 3, n: 5 }, /^key-file: .*lower threshold.*$/],
    ["a mistyped share", withToken(mistyped), { t: 2, n: 3 }, /^key-file: .*one is mistyped.*$/],
    ["content that is not a key", "dear diary", { t: 2, n: 3 }, /^key-file: .*neither a single key.*$/],
    ["no token", SHARES.join("\n"), { t: 2, n: 3 }, /^root-token-shape: .*contains no root token.*$/m],
  ] as const)
    it(`reports in the first preview that the file has ${what}`, async () => {
      const { failed, text } = await preview(source(seal), keyFileWith(content));
      assert.match(failed, found);
      assert.doesNotMatch(text, /diary/);
    });

  it("says that a token which OpenBao rejects came from the key file", async () => {
    const { text } = await preview(source(), keyFileWith(initOutput(SHARES, "s.revoked0123456789abcdef")));
    assert.match(text, /OpenBao rejects the token in the key file.*config key tokenFile/s);
  });

  it("needs only the token in the file if the server uses auto-unseal", async () => {
    const fixture = source({ type: "awskms", recovery_seal: true, t: 3, n: 5 });
    const { failed } = await preview(fixture, keyFileWith(JSON.stringify({ root_token: ROOT_TOKEN })));
    assert.equal(failed, "");
  });

  it("reports a key in the file that is not the tested key, and has the key tested again when the file changes", async () => {
    const file = keyFileWith(WHOLE);
    const provenWith = (key: string) => {
      const fixture = source();
      journalled(fixture, "key-proof", { store: "s", fingerprint: keyFingerprint(key, "s") });
      return preview(fixture, file, { stage: "cutover" });
    };
    const same = await provenWith(STEP_KEY);
    assert.doesNotMatch(same.failed, /key-proven/);
    utimesSync(file, 1, 1);
    const other = await provenWith("0d".repeat(32));
    assert.match(other.failed, /key-proven: the key in the file has changed/);
    assert.notDeepEqual(keySecretVersion(other.state), keySecretVersion(same.state));
  });

  it("advises to unseal a sealed server with the key in the file", async () => {
    const { text } = await preview(source({ t: 2, n: 3, sealed: true }), keyFileWith(WHOLE));
    assert.match(text, /To unseal with the key in the key file "[^"]*init.txt"/);
  });

  it("accepts a rehearsal whose key file has another path, and gives the steps only the file's path", async () => {
    const keyFile = keyFileWith(WHOLE);
    const { state } = await preview(source(), keyFile);
    assert.deepEqual(
      planPartsOf(state, configOf({ keyFile })),
      planPartsOf(state, configOf({ keyFile: "other" })),
    );
    assert.deepEqual(stepInput("stop", configOf({ keyFile })), {
      ...stepInput("stop", configOf({})),
      keyFile,
    });
  });
});

describe("the config key keyFile", () => {
  const findings = (values: Record<string, unknown>) => {
    const result = parseConfig({ stage: "network", keyFile: "init.txt", ...values });
    return result.ok ? [] : result.findings;
  };
  for (const [key, values] of [
    ["unseal", { unseal: "people" }],
    ["keyFile", { carry: "restore", snapshot: { file: "a.snap" } }],
    ["keyFile", { carry: "reseed", reseed: { discard: ["secret/"] } }],
    ["harden", { harden: { rootToken: "revoke" }, tokenFile: "token" }],
    ["git.keySecret", { git: { checkout: ".", helmRelease: "a.yaml", keySecret: "k.yaml" } }],
  ] as const)
    it(`is refused if the config also has ${JSON.stringify(values)}`, () => {
      assert.deepEqual(
        findings(values).map((one) => one.key),
        [`openbao-migration:${key}`],
      );
      assert.deepEqual(findings({ ...values, keyFile: undefined }), []);
    });

  it("is refused, without printing its value, if it contains the file's content instead of its path", () => {
    const base64 = Buffer.from(SHARES[0]!, "hex").toString("base64");
    for (const keyFile of [SHARES[0]!, base64, WHOLE, initOutput(SHARES, ROOT_TOKEN)]) {
      const found = JSON.stringify(findings({ keyFile }));
      assert.match(found, /which is not shown/);
      assert.ok(![SHARES[0]!, base64].some((key) => found.includes(key)));
    }
  });
});
