// Before: the change is merged, so the Git revision that Flux follows has the live Helm values. If the config
// names no checkout, this can be checked only by letting Flux apply Git while the HelmRelease is suspended.
// The live objects equal Helm's manifest, or an earlier run has reported each difference. Every server is an
// unsealed voter, and has caught up with the leader.
// After: everything that this program paused runs again, Flux has reconciled the HelmRelease without changing
// any pod, and the stored inventories are removed. This is THE POINT OF NO RETURN: from here on, no rollback
// is possible.
import { releasePath } from "../../release/releaseReader.ts";
import { removeInventories } from "../../openbao/inventory/inventoryStore.ts";
import { LandRefusal } from "../../run/landRefusal.ts";
import { showValuesToKeep } from "./keptValues.ts";
import { recordBeforeResume, driftBeforeResume } from "./landingPods.ts";
import { isMarked, journaledRecord } from "../../release/pause/pauseRecord.ts";
import { resumeWithoutRestart } from "./resuming.ts";
import { Refused, type Step, type StepContext, type Facts, type Observation } from "../../run/step.ts";
import { readServerState } from "../../server/serverState.ts";
import { remedyOf } from "../../config/remedy.ts";
import type { Release } from "../../release/release.ts";
import { gitValuesOf } from "../../checkout/gitValues.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { whyClusterIsDegraded } from "./wholeCluster.ts";
import { NotMerged } from "../../run/awaitedMerge.ts";
import { askForMerge } from "./askForMerge.ts";
import { resultOf, readState } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    resume: {
      file: "resume";
      facts: { pods: PodIdentities; revision: number; chart: string; suspended: boolean; replicas: number };
    };
  }
}

const READS = ["discardEdits", "git", "valuesFile"] as const;

export const resume: Step<"resume", typeof READS> = {
  id: "resume",
  reads: READS,

  async observe(ctx): Promise<Observation<"resume">> {
    const { release } = await readServerState(ctx);
    const done = await resultOf(ctx, "resume");
    // Once this step is done, it stays done. If somebody suspends the release later, that is intentional.
    if (done !== undefined && !isMarked(release)) return { state: "done", observed: done.observed };
    if ((await resultOf(ctx, "land-git")) === undefined) {
      return {
        state: "refuse",
        hazard: "F69",
        why: "the change is not in Git yet, so the next upgrade of the release would apply the old values again",
      };
    }
    const why = await whyNotYet(ctx, release);
    if (why !== undefined) return { state: "refuse", hazard: "F69", why };
    const drift = await driftBeforeResume(ctx, release);
    if (drift !== undefined) return drift;
    // A run that was killed past the point of no return has to finish, or the release would stay half paused.
    const hasLanded = (await readState(ctx)).phase.name === "landed";
    const degraded = hasLanded ? undefined : await whyClusterIsDegraded(ctx);
    if (degraded !== undefined) {
      const message = `${degraded.why}. The migration is made permanent only while all nodes are healthy, so nothing was resumed`;
      return { state: "refuse", hazard: "F43", ...degraded, why: message };
    }
    return { state: "todo", observed: await recordBeforeResume(ctx, release) };
  },

  async act(ctx) {
    try {
      await resumeWithoutRestart(ctx);
    } catch (error) {
      // Git has different values, so print the values that the user has to commit.
      if (ctx.input.git === undefined && error instanceof Refused && error.hazard === "F69")
        await showValuesToKeep(ctx);
      if (error instanceof NotMerged) await askForMerge(ctx.input, "land", error.why);
      throw error;
    }
  },

  async verify(ctx): Promise<Facts<"resume">> {
    const { release, statefulSet } = await readServerState(ctx);
    const suspended = release.suspended;
    if (isMarked(release) || suspended !== (await wasSuspended(ctx))) {
      throw new Error(
        `the release is ${suspended ? "suspended" : "not suspended"} after resuming, expected the same state as before the migration`,
      );
    }
    if (statefulSet.spec?.replicas !== ctx.input.replicas) {
      throw new Refused(
        `the StatefulSet has ${statefulSet.spec?.replicas} replicas after resuming, expected ${ctx.input.replicas}`,
        "I39",
      );
    }
    await removeInventories(ctx.kube, ctx.input.namespace);
    return { suspended, replicas: statefulSet.spec.replicas };
  },
};

/**
 * Returns the reason why the release must stay paused. Returns undefined if Git is ready, or if a killed run
 * has already resumed the release.
 * @throws AwaitedMerge if only the merge is missing
 */
async function whyNotYet(
  ctx: StepContext<"git" | "valuesFile">,
  release: Release,
): Promise<string | undefined> {
  if (!isMarked(release)) return undefined;
  try {
    const git = gitValuesOf(ctx.input);
    const { landing, override } = deliveryOf(ctx.input);
    const why = await (landing ?? override)?.whyGitIsOutdated(ctx, release, git);
    if (why !== undefined && git === undefined) await showValuesToKeep(ctx);
    return why;
  } catch (error) {
    if (error instanceof LandRefusal) throw new Refused(error.message, "F69", remedyOf(error));
    if (!(error instanceof NotMerged)) throw error;
    if (ctx.input.git === undefined) await showValuesToKeep(ctx);
    return askForMerge(ctx.input, "land", error.why);
  }
}

/**
 * Returns true if the user had suspended the release before the migration. It then stays suspended
 * afterwards.
 */
async function wasSuspended(ctx: StepContext): Promise<boolean> {
  return (await journaledRecord(ctx))[releasePath(ctx.input)]?.suspend === true;
}
