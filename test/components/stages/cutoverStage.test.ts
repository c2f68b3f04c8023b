import assert from "node:assert/strict";
import { CutoverStage } from "../../../components/stages/cutoverStage";
import { readLiveConfig } from "../../../components/stages/liveConfig";
import { configOf, standaloneFixture } from "../../support/fixtures/gateFixture";
import { withJournal } from "../../support/fixtures/movedStates";
import { recordResources } from "../../support/recordResources";

describe("the Helm values of stage cutover", () => {
  it("have the settings for what the steps of the same run have found in the store (I13, F118)", async () => {
    const [fixture, config] = [standaloneFixture(), configOf({ stage: "cutover" })];
    const live = await readLiveConfig(fixture.kube, config, []);
    assert.doesNotMatch(JSON.stringify(live.raftConfig), /max_entry_size|disable_cache/);
    withJournal(fixture, [
      ["inventory-backup", "done", { affected: { "transit-cache": { count: 1, mounts: ["t/"] } } }],
      ["file-copy", "done", { largest: 1_200_000 }],
    ]);
    const seen = await recordResources(false, () => {
      new CutoverStage("cutover", { config, ...live, applied: false });
    });
    const values = seen.find(({ type }) => type.startsWith("kubernetes:"));
    assert.match(JSON.stringify(values?.inputs), /max_entry_size = \\"2097152.*disable_cache = true/);
  });
});
