// Before: the leader has changed, and step restart-nodes is done. Even if that step has restarted no node, this is the
// first comparison since the failover test made another node load the store.
// After: every entry of the inventory "cutover" is verified to still exist, unchanged or in a newer version.
import { compareStep } from "../inventorySteps";

declare module "../../cluster/stepFacts" {
  interface StepRegistry {
    "compare-restarted": { file: "compareRestarted"; facts: Comparison };
  }
}

export const compareRestarted = compareStep("compare-restarted");
