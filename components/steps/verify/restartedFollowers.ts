import type { StepContext } from "../../run/step.ts";
import { podUids } from "../../server/serverPods.ts";
import type { FewerRestarts } from "../restartStep.ts";
import { readState } from "../../run/state/readState.ts";

const WHY = "An earlier step has already tested a restart of each node that was left out";

/**
 * Leaves out the nodes that still run since their restart in stage replicas or in the failover test. Returns
 * undefined if there is no such node.
 */
export async function spareRestartedFollowers(ctx: StepContext): Promise<FewerRestarts | undefined> {
  const [migration, now] = await Promise.all([readState(ctx), podUids(ctx)]);
  const followers = Array.from(
    { length: ctx.input.replicas - 1 },
    (_, at) => migration.step<`follower-${number}`>(`follower-${at + 1}`).result,
  );
  const tested = [...followers, migration.step("failover-drill").result].map(
    (entry) => entry?.observed.restartedPods ?? {},
  );
  const pods = [...now].flatMap(([pod, identity]) =>
    tested.some((one) => one[pod] === identity) ? [] : pod,
  );
  return pods.length === now.size ? undefined : { pods, why: WHY };
}
