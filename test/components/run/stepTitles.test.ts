import assert from "node:assert/strict";
import { MIGRATION_METHODS } from "../../../components/config/migrationMethod.ts";
import { planSteps } from "../../../components/run/plan.ts";
import { stepTitle } from "../../../components/run/stepTitles.ts";

describe("the title of a step", () => {
  it('is a short "-ing" phrase, and is unique within its stage, for every migration method', () => {
    for (const method of Object.values(MIGRATION_METHODS)) {
      const steps = planSteps(5, method);
      for (const { id } of steps) assert.match(stepTitle(id), /^[A-Z][a-z]+ing .{5,30}$/, id);
      assert.equal(new Set(steps.map(({ id, stage }) => stage + stepTitle(id))).size, steps.length);
    }
  });

  it("includes the follower's number for a follower step", () =>
    assert.equal(stepTitle("follower-2"), "Adding follower 2"));

  it("is just the step's id if this release does not know the step", () => {
    for (const id of ["later-step", "constructor"]) assert.equal(stepTitle(id), id);
  });
});
