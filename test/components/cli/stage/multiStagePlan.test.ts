import assert from "node:assert/strict";
import { planMultiStage } from "../../../../components/cli/stage/multiStagePlan.ts";
import type { Position } from "../../../../components/cli/stage/stageRun.ts";
import type { Stage } from "../../../../components/config/configSchema.ts";
import { positionAt } from "../../../support/fakes/fakePulumi.ts";

function planned(stage: Stage, position: Position): string {
  const plan = planMultiStage({ stack: "prod", stage }, position);
  return "refusal" in plan ? plan.refusal.replace(/\s+/g, " ") : plan.stages.join(" ");
}

describe("the stages of a multi-stage run", () => {
  it("are those that have not passed yet, and always include the requested stage", () => {
    assert.equal(planned("cutover", positionAt("network", 0)), "network backup cutover");
    assert.equal(planned("verify", positionAt("cutover", 2)), "cutover replicas verify");
    assert.equal(planned("verify", positionAt("verify", 5)), "verify");
    assert.equal(planned("harden", positionAt("land", 6)), "harden");
  });

  it("begin before the configured stage only while the server is on file storage", () => {
    assert.equal(planned("verify", positionAt("verify", 1)), "backup cutover replicas verify");
    assert.equal(planned("verify", positionAt("verify", 3)), "verify");
    const lostJournal = { ...positionAt("land", 0), servers: positionAt("land", 6).servers };
    assert.equal(planned("land", lostJournal), "land");
    assert.match(planned("verify", lostJournal), /the config of stack prod says "land"/);
  });

  it("are refused if the requested stage comes before a stage that has already passed", () => {
    assert.match(planned("network", positionAt("backup", 2)), /you asked for stage "network"/);
    assert.match(planned("verify", positionAt("land", 6)), /you asked for stage "verify"/);
  });

  it("never combine land or harden with another stage, and the refusal names the command to run first", () => {
    for (const position of [positionAt("network", 0), positionAt("verify", 4), positionAt("land", 3)]) {
      for (const stage of ["land", "harden"] as const)
        assert.match(planned(stage, position), /Run this first: npm run stage -- prod verify$/);
      assert.match(planned("verify", position), /^[a-z ]*verify$/);
    }
    assert.match(planned("harden", positionAt("verify", 5)), /Run this first: npm run stage -- prod land$/);
  });

  it("begin with the configured stage if the journal cannot be read, in which case stage land is refused", () => {
    const unread = (configured: Stage) => ({ ...positionAt(configured, 0), stages: [] });
    assert.equal(planned("verify", unread("cutover")), "cutover replicas verify");
    assert.match(planned("land", unread("verify")), /the journal cannot be read.* npm run status -- prod$/);
  });
});
