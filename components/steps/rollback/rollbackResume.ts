// Step rollback-resume resumes the deployment tool and the CronJobs, and ends the rollback.
// Before: openbao-0 is available on its old store, with the old Helm values.
// After: the paused objects are resumed if Git is known to select the single server. Otherwise they stay
// paused, and the journal records why. The stored content inventories are removed, and so are objects that
// only the values for Raft render. The rollback has ended.
import { removeInventories } from "../../openbao/inventory/inventoryStore.ts";
import { checkGitIsStandalone } from "../land/gitProof.ts";
import { isPaused } from "../../release/pause/pauseRecord.ts";
import { hasMigrationValues } from "../../release/values/originalValues.ts";
import { labelActive } from "../../server/activeLabel.ts";
import { rendersRaft } from "../../server/renderedConfig.ts";
import { resumeWithoutRestart } from "../land/resuming.ts";
import { Refused, type Facts, type Observation, type Step, type StepContext } from "../../run/step.ts";
import { readServerState } from "../../server/serverState.ts";
import { kubectl } from "../../config/commands.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { UNLESS_SHARED } from "../../release/deliveryAdvice.ts";
import { ChartHasChanged } from "../../release/oldServer/pins.ts";
import { readState } from "../../run/state/readState.ts";
import { classifyStorage } from "../../sources/sourceKinds.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "rollback-resume": { file: "rollbackResume"; facts: { suspended: boolean; git: string } };
  }
}

const READS = ["git"] as const;

export const rollbackResume: Step<"rollback-resume", typeof READS, Facts<"rollback-resume">> = {
  id: "rollback-resume",
  reads: READS,

  async observe(ctx): Promise<Observation<"rollback-resume">> {
    const { release } = await readServerState(ctx);
    // Once the rollback has ended, step rollback-flux resumes whatever is still paused.
    if (!(await readState(ctx)).rollback.isUnderWay)
      return { state: "done", observed: { suspended: isPaused(release) } };
    return (await refusalUnlessRolledBack(ctx)) ?? { state: "todo", observed: {} };
  },

  async act(ctx): Promise<Facts<"rollback-resume">> {
    const current = await readServerState(ctx);
    const { release } = current;
    await labelActive(ctx, current, false);
    await deliveryOf(ctx.input).removeRaftObjects(ctx);
    const proof = await checkGitIsStandalone(ctx, release);
    // Step rollback-flux checks Git again, and shows the remedy.
    if (!proof.standalone) {
      ctx.log("the release stays paused, because Git is not known to have the old values");
      return { suspended: true, why: proof.why };
    }
    // Resume even if the HelmRelease is no longer suspended, because a killed run may have left the other
    // objects paused.
    try {
      await resumeWithoutRestart(ctx);
    } catch (error) {
      if (error instanceof ChartHasChanged) return { suspended: true, why: error.why };
      throw error;
    }
    return { suspended: false, git: proof.why };
  },

  async verify(ctx, facts): Promise<Facts<"rollback-resume">> {
    const suspended = await refuseRaft(ctx);
    // Remove the content inventories, because they list the name of every secret.
    // A later migration takes new ones.
    await removeInventories(ctx.kube, ctx.input.namespace);
    return { ...facts, suspended };
  },
};

/**
 * Returns a refusal unless the server is unsealed on its old store with the old Helm values. In any other
 * state, resuming Flux could start a server on the wrong store (I1).
 */
export async function refusalUnlessRolledBack(
  ctx: StepContext,
): Promise<Observation<"rollback-resume"> | undefined> {
  const { status0, release } = await readServerState(ctx);
  const { method } = ctx.input;
  const isServing =
    status0?.sealed === false &&
    classifyStorage(status0.storageType) === (method.keepsStore ? "raft" : "source");
  if (isServing && !hasMigrationValues(release, method)) return undefined;
  return {
    state: "refuse",
    hazard: "F72",
    why: `${ctx.input.release}-0 is not running unsealed on its old store with the old Helm values, so the release stays paused`,
    remedy: [
      "Unseal the server if it is sealed. Otherwise its log says what is wrong:",
      kubectl(["logs", `${ctx.input.release}-0`]),
    ],
  };
}

/**
 * Checks that resuming the deployment tool has not brought back the Helm values for Raft.
 * @returns whether the release is still suspended
 * @throws Refused if the release selects Raft again (I1)
 */
export async function refuseRaft(ctx: StepContext): Promise<boolean> {
  const { release } = await readServerState(ctx);
  const { method } = ctx.input;
  if (hasMigrationValues(release, method) || (!method.keepsStore && (await rendersRaft(ctx)))) {
    throw new Refused(
      "the Helm values for Raft were applied again, because Git still has them. Suspend whatever applies them, and revert the change in Git",
      "I1",
      UNLESS_SHARED,
    );
  }
  return release.suspended;
}
