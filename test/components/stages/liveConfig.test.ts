import assert from "node:assert/strict";
import * as pulumi from "@pulumi/pulumi";
import { parseConfig } from "../../../config.ts";
import type { KubeClient } from "../../../components/cluster/kubeClient.ts";
import { readLiveConfig } from "../../../components/stages/liveConfig.ts";
import { deriveState } from "../../../components/run/state/deriveState.ts";

const STORAGE = 'listener "tcp" {\n  tls_disable = 1\n}\nstorage "file" {\n  path = "/d"\n}\n';
const audit = (type: string, options: string) =>
  `audit "${type}" "to" {\n  options {\n    ${options}\n  }\n}\n`;
const MAP = { listener: { tcp: { tls_disable: 1 } }, storage: { file: { path: "/d" } } };

/**
 * Returns whether Pulumi treats the derived Raft config as a secret. Otherwise it shows in the state and in
 * each preview.
 */
async function isSecret(config: string | object): Promise<boolean> {
  const values = { server: { standalone: { enabled: true, config } } };
  const kube = {
    get: () => Promise.resolve({ spec: { values } }),
    find: () => Promise.resolve(undefined),
  } as unknown as KubeClient;
  const parsed = parseConfig({ stage: "cutover" });
  assert.ok(parsed.ok, JSON.stringify(parsed));
  const { raftConfig } = await readLiveConfig(kube, parsed.config, deriveState([]));
  assert.ok(raftConfig !== undefined);
  return pulumi.Output.isInstance(raftConfig) && pulumi.isSecret(raftConfig);
}

describe("the Raft config in Pulumi's state and previews", () => {
  const held: Record<string, string | object> = {
    "is secret if it contains a seal's token": `${STORAGE}seal "transit" {\n  token = "canary"\n}\n`,
    "is secret if it contains the headers of an audit device":
      STORAGE + audit("http", String.raw`headers = "{\"Authorization\":\"canary\"}"`),
    "is secret if it contains an audit device's URL, whose path may be a credential":
      STORAGE + audit("http", 'uri = "https://hooks.invalid/canary"'),
    "is secret if it contains a URL with a password": `${STORAGE}telemetry {\n  circonus_api_url = "https://ann:canary@a.invalid"\n}\n`,
    "is secret if it contains a token that is commented out": `${STORAGE}seal "transit" {\n  # token = "canary"\n}\n`,
    "is secret if it is a map with the headers of an audit device": {
      ...MAP,
      audit: [{ type: "http", options: { headers: { Authorization: "canary" } } }],
    },
    "is secret if it is a map with an audit device's URL": {
      ...MAP,
      audit: { http: { to: { options: { uri: "https://a.invalid/canary" } } } },
    },
  };
  for (const [what, config] of Object.entries(held))
    it(what, async () => assert.equal(await isSecret(config), true));

  it("is not secret if it contains no credential, so that a preview shows what changes", async () => {
    assert.equal(await isSecret(STORAGE + audit("file", 'file_path = "/audit/audit.log"')), false);
    assert.equal(await isSecret(MAP), false);
  });

  it("is not secret if it only refers to a token through env:// or file://, or mentions one in a comment", async () => {
    const seal = (line: string): string => `${STORAGE}seal "transit" {\n  ${line}\n}\n`;
    for (const line of [
      'token = "env://TRANSIT_TOKEN"',
      'token="file:///keys/token"',
      "# The token: see the wiki.",
      "// authorization is by headers: ask Ann",
    ])
      assert.equal(await isSecret(seal(line)), false, line);
    assert.equal(await isSecret({ ...MAP, seal: { transit: { token: "env://TRANSIT_TOKEN" } } }), false);
  });
});
