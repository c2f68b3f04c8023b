// Before: the leader has changed, and step restart-nodes is done. Even if that step has restarted no node, this is the
// first comparison since the failover test made another node load the store.
// After: the server differs from the inventory "cutover" only in ways that ordinary client activity explains. In a
// strict comparison, every item still exists, unchanged or in a newer version.
import { compareStep } from "../inventorySteps";
import { onlyBeforeLanding } from "./onlyBeforeLanding";

declare module "../../cluster/stepFacts" {
  interface StepRegistry {
    "compare-restarted": { file: "compareRestarted"; facts: Comparison };
  }
}

export const compareRestarted = onlyBeforeLanding(compareStep("compare-restarted"));
