import assert from "node:assert/strict";
import { compareRestarted } from "../../../../components/steps/verify/compareRestarted.ts";
import { restartNodes } from "../../../../components/steps/verify/restartNodes.ts";
import { pausedOnRaft } from "../../../support/fixtures/stepContext.ts";

describe("of the steps of stage verify that release 0.1.0 did not have,", () => {
  for (const step of [restartNodes, compareRestarted]) {
    it(`step ${step.id} is still to be done before stage land, even if stage verify has passed`, async () => {
      const fixture = pausedOnRaft(step.id);
      await fixture.done("passed-verify");
      assert.equal((await step.observe(fixture.context)).state, "todo");
    });

    for (const kind of ["act", "done"] as const)
      it(`step ${step.id} is skipped once step resume has ${kind === "act" ? "begun" : "finished"}`, async () => {
        const fixture = pausedOnRaft(step.id);
        await fixture.wrote("resume", kind);
        assert.equal((await step.observe(fixture.context)).state, "done");
      });
  }
});
