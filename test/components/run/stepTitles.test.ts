import assert from "node:assert/strict";
import { MIGRATION_METHODS } from "../../../components/config/migrationMethod";
import { planSteps } from "../../../components/run/plan";
import { stepTitle } from "../../../components/run/stepTitles";

describe("the title of a step", () => {
  it("says what each step of each migration method does, and differs from the others of its stage", () => {
    for (const method of Object.values(MIGRATION_METHODS)) {
      const steps = planSteps(5, method);
      for (const { id } of steps) assert.match(stepTitle(id), /^[A-Z][a-z]+ing .{5,30}$/, id);
      assert.equal(new Set(steps.map(({ id, stage }) => stage + stepTitle(id))).size, steps.length);
    }
  });

  it("names the follower", () => assert.equal(stepTitle("follower-2"), "Adding follower 2"));

  it("is the id of a step that this release does not know", () => {
    for (const id of ["later-step", "constructor"]) assert.equal(stepTitle(id), id);
  });
});
