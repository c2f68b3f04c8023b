// Before: all Raft nodes are voters.
// After: in a strict comparison, every item of the inventory "cutover" exists, unchanged or in a newer version. Otherwise
// the step reads nothing, because step compare-restarted makes the same comparison after another node has loaded the store.
import type { Facts } from "../../run/step.ts";
import { toleratesClients } from "../comparisonVerdict.ts";
import { compareStep } from "../inventorySteps.ts";
import { SKIPPED } from "../../run/stepEvents.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "compare-verify": { file: "compareVerify"; facts: Comparison };
  }
}

const comparison = compareStep("compare-verify");

export const compareVerify: typeof comparison = {
  ...comparison,
  async act(ctx): Promise<Facts<"compare-verify">> {
    if (!(await toleratesClients(ctx))) return comparison.act(ctx);
    const note = "the content is compared later in this stage, after the failover test and the restarts";
    ctx.log(note, [], SKIPPED);
    return { note };
  },
};
