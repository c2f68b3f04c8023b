// Step inventory-cutover takes the last inventory (a list of OpenBao's content, with digests) before the
// server is stopped.
// Before: step pause has paused the deployment tool and the CronJobs, and the old server is still available.
// After: an inventory of its content is stored under the label "cutover". The migrated store is later
// compared with it.
import type { AffectedMounts } from "../../openbao/differences/differences";
import { inventoryStep } from "../inventorySteps";

declare module "../../cluster/stepFacts" {
  interface StepRegistry {
    "inventory-cutover": { file: "cutoverInventory"; facts: Inventory & { affected: AffectedMounts } };
  }
}

export const cutoverInventory = inventoryStep("inventory-cutover", "cutover");
