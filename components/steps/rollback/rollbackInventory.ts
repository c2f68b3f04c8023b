// Step rollback-inventory records the content on Raft before a rollback discards the writes since the
// cutover.
// Before: the Raft nodes may be available or broken. A rollback must not depend on them.
// After: if Raft is available and can be read within 30 seconds, an inventory is stored under the label
// "rollback". It shows what the rollback discards.
import { loadInventory, saveInventory } from "../../openbao/inventory/inventoryStore.ts";
import { takeInventoryFromPod } from "../inventorySteps.ts";
import { verifiedByAct, type Facts, type Step, type Observation } from "../../run/step.ts";
import { leaderAfterElection } from "../../server/leader.ts";
import { readServerState, podNames } from "../../server/serverState.ts";
import { resultOf } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "rollback-inventory": { file: "rollbackInventory"; facts: { entries: number } };
  }
}

/**
 * The time limit for the content inventory. Clients may be waiting for OpenBao in the meantime, the whole
 * rollback should take about 60 s, and Raft may be large or slow.
 */
const COUNT_SECONDS = 30;

const READS = ["strict"] as const;

export const rollbackInventory: Step<"rollback-inventory", typeof READS, Facts<"rollback-inventory">> = {
  id: "rollback-inventory",
  reads: READS,

  async observe(ctx): Promise<Observation<"rollback-inventory">> {
    const { isMigrated, status0, statefulSet } = await readServerState(ctx);
    // Waiting for a leader that cannot exist would only prolong an outage.
    const replicas = statefulSet.spec?.replicas ?? 0;
    const isDown = replicas === 0 || (replicas === 1 && status0?.sealed === true);
    // Take a new inventory even if one exists. The existing one may be from a cancelled rollback, and Raft
    // may have accepted writes since.
    if (isMigrated && !isDown) return { state: "todo", observed: {} };
    const done = await resultOf(ctx, "rollback-inventory");
    return { state: "done", observed: done?.observed ?? { note: "no server answers from Raft" } };
  },

  async act(ctx): Promise<Facts<"rollback-inventory">> {
    const { statefulSet } = await readServerState(ctx);
    try {
      const leader = await leaderAfterElection(ctx, podNames(statefulSet));
      if (leader === undefined) throw new Error("no active node answers");
      // The inventory must have the same format as those that it is compared with.
      const before = await loadInventory(ctx, "cutover");
      const inventory = await takeInventoryFromPod(ctx, leader, { before, seconds: COUNT_SECONDS });
      await saveInventory(ctx, "rollback", inventory);
      return { entries: inventory.entries.length };
    } catch (error) {
      await ctx.lease.assertHeld();
      const note = `the writes that the rollback discards could not be counted: ${error instanceof Error ? error.message : String(error)}`;
      ctx.log(note);
      return { note };
    }
  },

  verify: verifiedByAct,
};
