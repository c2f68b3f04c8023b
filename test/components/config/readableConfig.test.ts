import assert from "node:assert/strict";
import { readableConfig } from "../../../components/config/readableConfig.ts";
import { parseConfig } from "../../../components/config/readConfig.ts";
import { findingLines, problemCount } from "../../../components/gate/findingLines.ts";
import { runGate } from "../../../components/gate/gate.ts";
import {
  configOf,
  helmFixture,
  SECRET,
  standaloneFixture,
  STATEFUL_SET,
  UNSEAL_KEY,
} from "../../support/fixtures/gateFixture.ts";
import { printed } from "../../support/printed.ts";

const waiver = (check: string, expires = "2026-12-01") => ({ check, reason: "agreed", expires });
const SOUND = {
  stage: "cutover",
  replicas: 5,
  keySecret: { name: "keys", rootToken: "token" },
  waivers: [waiver("velero-backup")],
};

function findingsOf(raw: Record<string, unknown>) {
  const result = parseConfig(raw);
  assert.ok(!result.ok);
  return result.findings;
}

describe("a config with one invalid key", () => {
  for (const [title, broken] of Object.entries({
    "an unknown key": { replica: 3 },
    "an unknown nested key": { keySecret: { ...SOUND.keySecret, nmae: "x" } },
    "an invalid nested value": { keySecret: { ...SOUND.keySecret, unsealKey: "not a name" } },
    "an incomplete object": { talos: { nodes: ["a"] } },
    "an invalid value": { podTimeoutSeconds: "soon" },
  }))
    it(`keeps all its other keys and its waivers despite ${title}`, () => {
      assert.deepEqual(readableConfig(parseConfig({ ...SOUND, ...broken })), configOf(SOUND));
    });

  it("interprets a key that was set without --path as intended, and prints the commands that repair it", () => {
    const raw = { ...SOUND, tls: '{"caSecret":"ca"}', "tls.serverName": "bao.example" };
    const tls = { caSecret: "ca", serverName: "bao.example" };
    assert.deepEqual(readableConfig(parseConfig(raw)), configOf({ ...SOUND, tls }));
    assert.deepEqual(
      findingsOf(raw).map(({ fix }) => printed(fix).split("\n").slice(1)),
      [
        [
          "  pulumi config rm --stack prod openbao-migration:tls.serverName",
          "  pulumi config set --stack prod --plaintext --path openbao-migration:tls.serverName bao.example",
        ],
      ],
    );
  });

  for (const broken of [{ namespace: "Open Bao" }, { keySecret: { name: "Keys!" } }, { delivery: "Helm" }])
    it(`gets only one finding, and none that follow from using the key's default instead, if the invalid setting is ${JSON.stringify(broken)}`, async () => {
      const fixture = helmFixture();
      fixture.kube.drop(SECRET);
      const { report } = await runGate(parseConfig({ stage: "network", ...broken }), fixture.access);
      assert.equal(findingLines(report).filter((line) => line.startsWith("- ")).length, 1);
      assert.equal(problemCount(report), 1);
    });

  it("does not print an unseal key that was set without --path (F25)", () => {
    const findings = findingsOf({ ...SOUND, "keySecret.unsealKey": UNSEAL_KEY });
    assert.ok(!JSON.stringify(findings).includes(UNSEAL_KEY));
  });

  it("keeps the valid waivers beside an invalid one, and proposes a new waiver at the next free index", async () => {
    const fixture = standaloneFixture().patch(STATEFUL_SET, {
      spec: { updateStrategy: { type: "RollingUpdate" }, template: { spec: { nodeName: "node-0" } } },
    });
    const waivers = [waiver("one-node", "soon"), waiver("update-on-delete")];
    const { report } = await runGate(parseConfig({ stage: "cutover", waivers }), fixture.access);
    const row = (id: string) => report.rows.find(({ check }) => check.id === id);
    assert.deepEqual(
      report.config.map(({ key }) => key),
      ["openbao-migration:waivers[0].expires"],
    );
    assert.equal(row("update-on-delete")?.outcome, "WAIVED");
    assert.match(printed(row("nodes-for-replicas")?.remedy), /waivers\[2\]\.check=nodes-for-replicas/);
  });
});
