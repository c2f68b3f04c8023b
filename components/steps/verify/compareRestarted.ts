// Before: the leader has changed, and step restart-nodes is done. Even if that step has restarted no node, this is the
// first comparison since the failover test made another node load the store.
// After: the server differs from the inventory "cutover" only in ways that ordinary client activity explains. In a
// strict comparison, every item still exists, unchanged or in a newer version. The leader serves every mount that worked
// before.
import type { Facts, Step, StepContext } from "../../run/step.ts";
import { withLeaderOnly } from "../../server/leaderOnly.ts";
import { podNames, readServerState } from "../../server/serverState.ts";
import { requireLeader } from "../../server/leader.ts";
import { makeFirstWrites } from "../firstWrites.ts";
import { compareStep } from "../inventorySteps.ts";
import { requireWorkingLeader } from "../mountVerdict.ts";
import { handOver } from "./handOver.ts";
import { onlyBeforeLanding } from "./onlyBeforeLanding.ts";
import { readState } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "compare-restarted": { file: "compareRestarted"; facts: Comparison };
  }
}

const comparison = compareStep("compare-restarted");

const READS = comparison.reads;

export const compareRestarted = onlyBeforeLanding<
  Step<"compare-restarted", typeof READS, Facts<"compare-restarted">>
>({
  ...comparison,
  reads: READS,
  async act(ctx): Promise<Facts<"compare-restarted">> {
    await repeatFailover(ctx);
    // The cutover's write has stored no salt in a mount whose first write had already failed on a single Raft node,
    // and the cutover of release 1.5 made none.
    await makeFirstWrites(ctx, await requireLeader(ctx));
    return comparison.act(ctx);
  },
});

/**
 * Repeats the failover test if an earlier run of this step has found dead mounts on a server that no longer leads. The
 * step would otherwise pass only because the leader has changed.
 */
async function repeatFailover(ctx: StepContext<"accepted">): Promise<void> {
  const { deadOn, deadMounts = [] } =
    (await readState(ctx))
      .step("compare-restarted")
      .refusals.findLast(({ observed }) => observed.deadOn !== undefined)?.observed ?? {};
  if (deadMounts.every((id) => ctx.input.accepted?.includes(id))) return;
  const pods = podNames((await readServerState(ctx)).statefulSet);
  const asked = await requireWorkingLeader(ctx, pods);
  if (asked.pod === deadOn || pods.length === 1) return;
  ctx.log(`mounts were dead on ${deadOn}, which no longer leads, so the failover test is repeated`);
  await withLeaderOnly(ctx, () => handOver(ctx, pods, asked));
}
