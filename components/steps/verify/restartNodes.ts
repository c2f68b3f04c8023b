// Before: all nodes are voters, and each has started once on its Raft store.
// After: each node has been restarted, one at a time and the leader last. This reveals problems that appear
// only on a restart, while a rollback is still possible. A node that an earlier step has already restarted is
// left out. If key holders unseal several nodes after a trial migration, the step restarts only the first server,
// and not even that if the snapshot drill needs the last round. A pod with an outdated pod template or config is
// always restarted. The journal records why the other nodes were not restarted. After stage land,
// the step runs only for followers that were added to a single node.
import type { StepContext } from "../../run/step.ts";
import { plannedRestarts, WHY_NOT_RESTARTED } from "../../run/unsealRounds.ts";
import { readUnsealMethod } from "../../server/unseal/unseal.ts";
import { restartStep, type FewerRestarts } from "../restartStep.ts";
import { onlyBeforeLanding } from "./onlyBeforeLanding.ts";
import { spareRestartedFollowers } from "./restartedFollowers.ts";
import { readState } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "restart-nodes": { file: "restartNodes"; facts: Restart };
  }
}

export const restartNodes = onlyBeforeLanding(
  restartStep("restart-nodes", {
    needsPause: true,
    fewer: async (ctx) => (await spareKeyHolders(ctx)) ?? spareRestartedFollowers(ctx),
  }),
);

/** Limits the restarts if each of them needs the key holders, and the journal has the proofs that replace them. */
async function spareKeyHolders(ctx: StepContext): Promise<FewerRestarts | undefined> {
  if ((await readUnsealMethod(ctx)) !== "people") return undefined;
  const migration = await readState(ctx);
  const pods = plannedRestarts(ctx.input, migration);
  const wasTried = migration.step(["trial", "trial-cutover"]).isDone;
  const hasFailedOver = migration.step("failover-drill").result?.observed.to !== undefined;
  if (pods.length === ctx.input.replicas || !wasTried || !hasFailedOver) return undefined;
  return { pods, why: WHY_NOT_RESTARTED };
}
