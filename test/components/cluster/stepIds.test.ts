import assert from "node:assert/strict";
import { isFollowerStep, isRollbackStep, lineOf, ordinalOf } from "../../../components/cluster/stepIds.ts";
import { MIGRATION_METHODS } from "../../../components/config/migrationMethod.ts";
import { MAX_REPLICAS } from "../../../components/config/raftClusterConfig.ts";
import { planSteps } from "../../../components/run/plan.ts";

describe("the functions that classify step ids", () => {
  const steps = Object.values(MIGRATION_METHODS).flatMap((method) => planSteps(MAX_REPLICAS, method));

  it("agree with the plan about rollback steps, follower steps and pod ordinals, for the largest cluster", () => {
    for (const { id, stage, script } of steps) {
      assert.equal(isRollbackStep(id), stage === "rollback", id);
      assert.equal(isFollowerStep(id), script === "follower", id);
      assert.equal(ordinalOf(id) > 0, ["follower", "rollbackSetAside"].includes(script), id);
      assert.equal(lineOf(id).replace(/N$/, String(ordinalOf(id))), id);
    }
  });
});
