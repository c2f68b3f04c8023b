// Step inventory-backup takes the first inventory of OpenBao's content.
// Before: the old server is running and unsealed.
// After: an inventory of its content is stored in the namespace under the label "backup".
import type { AffectedMounts } from "../../openbao/differences/differences.ts";
import { inventoryStep } from "../inventorySteps.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "inventory-backup": { file: "backupInventory"; facts: Inventory & { affected: AffectedMounts } };
  }
}

export const backupInventory = inventoryStep("inventory-backup", "backup");
