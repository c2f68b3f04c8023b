// Step compare-cutover compares the content on Raft with the inventory (a list of OpenBao's content, with
// digests) that was taken just before the old server was stopped.
// Before: openbao-0 is available on Raft.
// After: the server differs from the inventory "cutover" only in ways that ordinary client activity explains. In a
// strict comparison, every item was found in the same or a newer version, and items that only an administrator can
// change are unchanged.
import { compareStep } from "../inventorySteps.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "compare-cutover": { file: "compareCutover"; facts: Comparison };
  }
}

export const compareCutover = compareStep("compare-cutover", "cutover");
