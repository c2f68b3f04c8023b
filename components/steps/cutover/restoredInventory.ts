// Step inventory-restored takes an inventory (a list of OpenBao's content, with digests) after a restore from
// a snapshot file that the user provided.
// Before: openbao-0 is available with the content of that snapshot.
// After: an inventory is stored under the label "restored". Stage verify compares the content with it,
// because no inventory could be taken of the old server.
import { inventoryStep } from "../inventorySteps.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "inventory-restored": { file: "restoredInventory"; facts: Inventory };
  }
}

export const restoredInventory = inventoryStep("inventory-restored", "restored", "moved");
