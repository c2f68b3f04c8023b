// Before: the migration is permanent (stage land), and clients may have written data since.
// After: an inventory of the content is stored. It is compared with the content after the unseal method has
// changed.
import { loadInventory, saveInventory } from "../../openbao/inventory/inventoryStore.ts";
import { type Step, type StepContext, type Facts, type Observation, FORGET_STEPS } from "../../run/step.ts";
import { readServerState, podNames } from "../../server/serverState.ts";
import { takeInventoryFromLeader } from "../inventorySteps.ts";
import { repeatStep } from "../runStep.ts";
import { resultOf } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "inventory-harden": { file: "hardenInventory"; facts: Inventory };
  }
}

/**
 * The label under which the list of OpenBao's content from before the change of the unseal method is stored.
 */
export const HARDEN = "harden";
const ID = `inventory-${HARDEN}`;

const READS = ["strict"] as const;

export const hardenInventory: Step<"inventory-harden", typeof READS> = {
  id: ID,
  reads: READS,

  async observe(ctx): Promise<Observation<"inventory-harden">> {
    const done = await resultOf(ctx, ID);
    if (done !== undefined) return { state: "done", observed: done.observed };
    if ((await resultOf(ctx, "resume")) !== undefined) return { state: "todo", observed: {} };
    const why = "stage land is not done, and must come before harden";
    return { state: "refuse", hazard: "F72", why, remedy: FORGET_STEPS };
  },

  async act(ctx) {
    const { statefulSet } = await readServerState(ctx);
    const inventory = await takeInventoryFromLeader(ctx, podNames(statefulSet));
    await saveInventory(ctx, HARDEN, inventory);
  },

  async verify(ctx): Promise<Facts<"inventory-harden">> {
    const stored = await loadInventory(ctx, HARDEN);
    if (stored === undefined) throw new Error(`the inventory "${HARDEN}" was not found after it was stored`);
    return { entries: stored.entries.length };
  },
};

/**
 * Takes the content inventory again if it is from an earlier run. That run may have been days ago, and
 * entries that clients have deleted since would count as lost. Call this only before the unseal method
 * changes: a later inventory would hide an entry that stage harden itself has lost.
 */
export async function renewInventory(ctx: StepContext<"strict">): Promise<void> {
  const done = await resultOf(ctx, ID);
  if (done === undefined || done.holder === ctx.lease.holder) return;
  ctx.log("taking a new inventory of OpenBao's content, because the stored one is from an earlier run");
  await repeatStep(ctx, hardenInventory);
}
