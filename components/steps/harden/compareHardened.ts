// Before: each node has been restarted and unsealed with the new unseal method.
// After: the server differs from the inventory "harden" only in ways that ordinary client activity explains. In a
// strict comparison, every item still exists, unchanged or in a newer version.
import { CHECK_POLICY } from "../../openbao/keys/shareCheck.ts";
import { compareStep } from "../inventorySteps.ts";
import { HARDEN } from "./hardenInventory.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "compare-hardened": { file: "compareHardened"; facts: Comparison };
  }
}

// The temporary policy with which key holders check their new shares (step harden-shares) may be missing now.
// If that step was killed, it left the policy behind, and a content inventory that was taken afterwards
// includes it.
const later = { label: HARDEN, removed: [CHECK_POLICY] } as const;

export const compareHardened = compareStep("compare-hardened", "later", later);
