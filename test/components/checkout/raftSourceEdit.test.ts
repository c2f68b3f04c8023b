import assert from "node:assert/strict";
import { parse, stringify } from "yaml";
import { helmReleaseEdit } from "../../../components/checkout/helmReleaseEdit.ts";
import { raftConfig } from "../../../components/openbao/config/raftConfig.ts";

const NAMES = { release: "openbao", namespace: "openbao", replicas: 3, keepsStore: true };
const config =
  'listener "tcp" {\n  tls_disable = 1\n}\nstorage "raft" {\n  path = "/d"\n  node_id = "first"\n}\n';
const runningConfig = raftConfig(config, NAMES);
const OPTIONS = { ...NAMES, file: "values.yaml", plainValues: true, runningConfig, setNodeId: false };

describe("the commit of stage land, for a server that was one Raft node", () => {
  for (const [mode, server] of Object.entries({
    standalone: { standalone: { enabled: true, config } },
    "standalone, with an unused setNodeId": { standalone: { config }, ha: { raft: { setNodeId: true } } },
    ha: { ha: { enabled: true, replicas: 1, raft: { enabled: true, config } } },
    "ha, with the chart's default config": { ha: { enabled: true, replicas: 1, raft: { enabled: true } } },
  }))
    it(`has the config that the servers run with, and does not change the node's id (mode: ${mode})`, () => {
      const edited = helmReleaseEdit(`# ours\n${stringify({ server })}`, OPTIONS);
      assert.deepEqual(parse(edited).server, {
        standalone: { enabled: false },
        ha: { enabled: true, replicas: 3, raft: { enabled: true, setNodeId: false, config: runningConfig } },
      });
      assert.match(edited, /^# ours\n/);
      assert.equal(helmReleaseEdit(edited, OPTIONS), edited);
    });
});
