import assert from "node:assert/strict";
import { stringify } from "yaml";
import { applyLayers, LAYER_KEY } from "../../../../components/release/values/layers.ts";
import { raftLayer } from "../../../../components/release/values/raftLayer.ts";

const RAFT = raftLayer('storage "raft" {}', "helm");
const layer = { data: { [LAYER_KEY]: stringify(RAFT) } };
const overlay = (values: object) => ({
  data: { [LAYER_KEY]: Buffer.from(stringify(values)).toString("base64") },
});

describe("the layers of Helm values that this program adds to the user's", () => {
  it("give the values from before the migration once the Raft layer is deleted", () => {
    assert.deepEqual(applyLayers(RAFT, [undefined, overlay({ server: null })]), {});
  });

  it("keep the Raft values even if release 1.3.0 has left a rollback's removals in the overlay layer", () => {
    assert.deepEqual(applyLayers(RAFT, [layer, overlay({ server: null })]), RAFT);
  });

  it("let the overlay layer change the Raft config", () => {
    const changed = raftLayer('storage "raft" {}\nui = true', "helm");
    assert.deepEqual(applyLayers({}, [layer, overlay(changed)]), changed);
  });
});
