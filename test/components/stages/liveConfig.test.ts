import assert from "node:assert/strict";
import * as pulumi from "@pulumi/pulumi";
import { parseConfig } from "../../../config";
import type { KubeClient } from "../../../components/cluster/kubeClient";
import { readLiveConfig } from "../../../components/stages/liveConfig";

const STORAGE = 'listener "tcp" {\n  tls_disable = 1\n}\nstorage "file" {\n  path = "/d"\n}\n';
const audit = (type: string, options: string) =>
  `audit "${type}" "to" {\n  options {\n    ${options}\n  }\n}\n`;
const MAP = { listener: { tcp: { tls_disable: 1 } }, storage: { file: { path: "/d" } } };

/** Whether the Raft config that is made of this one is a secret for Pulumi: it stands in the state and in each preview. */
async function isSecret(config: string | object): Promise<boolean> {
  const values = { server: { standalone: { enabled: true, config } } };
  const kube = {
    get: () => Promise.resolve({ spec: { values } }),
    find: () => Promise.resolve(undefined),
  } as unknown as KubeClient;
  const parsed = parseConfig({ stage: "cutover" });
  assert.ok(parsed.ok, JSON.stringify(parsed));
  const { raftConfig } = await readLiveConfig(kube, parsed.config, []);
  assert.ok(raftConfig !== undefined);
  return pulumi.Output.isInstance(raftConfig) && pulumi.isSecret(raftConfig);
}

describe("a server config that holds a credential is a secret for Pulumi", () => {
  const held: Record<string, string | object> = {
    "a seal's token": `${STORAGE}seal "transit" {\n  token = "canary"\n}\n`,
    "the headers of an audit device":
      STORAGE + audit("http", String.raw`headers = "{\"Authorization\":\"canary\"}"`),
    "an audit device's address with a secret path":
      STORAGE + audit("http", 'uri = "https://hooks.invalid/canary"'),
    "an address with a password": `${STORAGE}telemetry {\n  circonus_api_url = "https://ann:canary@a.invalid"\n}\n`,
    "a token that is commented out": `${STORAGE}seal "transit" {\n  # token = "canary"\n}\n`,
    "the headers in a map": {
      ...MAP,
      audit: [{ type: "http", options: { headers: { Authorization: "canary" } } }],
    },
    "an audit device's address in a map": {
      ...MAP,
      audit: { http: { to: { options: { uri: "https://a.invalid/canary" } } } },
    },
  };
  for (const [what, config] of Object.entries(held))
    it(what, async () => assert.equal(await isSecret(config), true));

  it("and is shown where it holds none: a preview tells what changes", async () => {
    assert.equal(await isSecret(STORAGE + audit("file", 'file_path = "/audit/audit.log"')), false);
    assert.equal(await isSecret(MAP), false);
  });

  it("and where it names the place of one, or a comment speaks of it", async () => {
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
