import assert from "node:assert/strict";
import { MIGRATION_METHODS } from "../../../components/config/migrationMethod.ts";
import { passedStep, planSteps } from "../../../components/run/plan.ts";
import { findStep, loadStep } from "../../../components/steps/loadStep.ts";

describe("loading a step by its name", () => {
  it("finds every step of the plan, because each file exports its step under the file's name", () => {
    const records = Object.values(MIGRATION_METHODS).flatMap((method) => planSteps(3, method));
    const scripts = new Set([...records, passedStep("land")].map(({ script }) => script));
    assert.deepEqual(
      [...scripts].filter((script) => findStep(script) === undefined),
      [],
    );
  });

  it("fails for a file that exports a helper function instead of a step", () => {
    assert.throws(() => loadStep("runsOnOldStore"), /no file runsOnOldStore\.ts exports a step/);
  });
});
