import assert from "node:assert/strict";
import { stringify } from "yaml";
import { applyLayers, LAYER_KEY } from "../../../../components/release/values/layers";
import { raftLayer } from "../../../../components/release/values/raftLayer";

const RAFT = raftLayer('storage "raft" {}', "helm");
const layer = { data: { [LAYER_KEY]: stringify(RAFT) } };
const overlay = (values: object) => ({
  data: { [LAYER_KEY]: Buffer.from(stringify(values)).toString("base64") },
});

describe("the layers of Helm values", () => {
  it("return to the old values once the Raft layer is deleted", () => {
    assert.deepEqual(applyLayers(RAFT, [undefined, overlay({ server: null })]), {});
  });

  it("keep Raft although release 1.3.0 has left its removals in the overlay", () => {
    assert.deepEqual(applyLayers(RAFT, [layer, overlay({ server: null })]), RAFT);
  });

  it("let the overlay change the config for Raft", () => {
    const changed = raftLayer('storage "raft" {}\nui = true', "helm");
    assert.deepEqual(applyLayers({}, [layer, overlay(changed)]), changed);
  });
});
