import assert from "node:assert/strict";
import { mock } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { CutoverStage } from "../../../components/stages/cutoverStage.ts";
import { readLiveConfig } from "../../../components/stages/liveConfig.ts";
import { configOf, standaloneFixture } from "../../support/fixtures/gateFixture.ts";
import { withJournal } from "../../support/fixtures/movedStates.ts";
import { recordResources } from "../../support/program/recordResources.ts";
import { deriveState } from "../../../components/run/state/deriveState.ts";

describe("the Helm values of stage cutover", () => {
  it("include the entry size limit and cache setting that earlier steps of the same run have found necessary (I13, F118)", async () => {
    const [fixture, config] = [standaloneFixture(), configOf({ stage: "cutover" })];
    const live = await readLiveConfig(fixture.kube, config, deriveState([]));
    assert.doesNotMatch(JSON.stringify(live.raftConfig), /max_entry_size/);
    withJournal(fixture, [
      ["inventory-backup", "done", { affected: { "transit-cache": { count: 1, mounts: ["t/"] } } }],
      ["file-copy", "done", { largest: 1_200_000 }],
    ]);
    const seen = await recordResources(false, () => {
      new CutoverStage("cutover", { config, ...live, isDataOnRaft: false });
    });
    const values = seen.find(({ type }) => type.startsWith("kubernetes:"));
    assert.match(JSON.stringify(values?.inputs), /max_entry_size = \\"2097152.*disable_cache = true/);
  });

  it("are not applied, and the program exits with a plain message, if the live config cannot be read again", async () => {
    const exit = mock.method(process, "exit", () => undefined);
    const logged = mock.method(pulumi.log, "error", () => Promise.resolve());
    const live = { raftConfig: "outdated", rereadRaftConfig: () => Promise.reject(new Error("no answer")) };
    const seen = await recordResources(false, () => {
      new CutoverStage("cutover", { config: configOf({ stage: "cutover" }), ...live, isDataOnRaft: false });
    }).finally(() => mock.restoreAll());
    assert.match(
      String(logged.mock.calls[0]?.arguments[0]),
      /could not be read: no answer\. Nothing is lost/,
    );
    assert.equal(exit.mock.callCount(), 1);
    assert.doesNotMatch(JSON.stringify(seen), /outdated/);
  });
});
