import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { MIGRATION_METHODS } from "../../../../components/config/migrationMethod.ts";
import { outageSteps, preStopSteps, rollbackOutageSteps } from "../../../../components/run/plan.ts";
import { PLAN_TEXT, planText } from "../../../support/program/planText.ts";

describe("the plan of steps", () => {
  it("matches the recorded plan.txt for every migration method", () => {
    const text = readFileSync(PLAN_TEXT, "utf8");
    assert.equal(planText(), text, "if the change is wanted, run: node test/support/program/planText.ts");
  });

  it("names, for each method, the steps that step stop repeats first, and those that then run in its process", () => {
    const around = Object.values(MIGRATION_METHODS).map((method) =>
      [preStopSteps(method), outageSteps(method)].map((steps) => steps.map(({ id }) => id).join(" ")),
    );
    assert.deepEqual(Object.keys(MIGRATION_METHODS), [
      "migrate",
      "restore",
      "restore-file",
      "reseed",
      "none",
    ]);
    assert.deepEqual(around, [
      ["inventory-cutover key-proof-cutover trial-cutover", "carry flip roll unseal-0"],
      ["inventory-cutover", ""],
      ["", ""],
      ["inventory-cutover reseed-check", ""],
      ["inventory-cutover", ""],
    ]);
  });

  it("names the steps that run in the process of step rollback-stop, after that step", () => {
    assert.deepEqual(
      rollbackOutageSteps(MIGRATION_METHODS.migrate).map(({ id }) => id),
      ["rollback-swap", "rollback-values", "rollback-unseal"],
    );
  });
});
