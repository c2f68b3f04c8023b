// Step inventory-reseeded takes an inventory (a list of the content, with digests) of a new store that
// started empty (migration method reseed).
// Before: the user's Jobs have filled the new store.
// After: an inventory is stored under the label "reseeded". Stage verify compares the content with it.
import { inventoryStep } from "../inventorySteps.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "inventory-reseeded": { file: "reseededInventory"; facts: Inventory };
  }
}

export const reseededInventory = inventoryStep("inventory-reseeded", "reseeded", "moved");
