// Step pause suspends everything that could change the release or restart the server during the migration.
// Before: the deployment tool manages the release. The step first tests that the chart can be applied, and
// that the next pod of the server and the pods of the followers can start.
// After: the release and the namespace's CronJobs are paused and idle, and the old Helm values are recorded.
// Annotations mark what this program has paused. With Flux, the Kustomization that owns the HelmRelease is
// suspended too, its parents do not reconcile it, and remediation is off during the pause.
import {
  hasResumed,
  isMarked,
  pauseBroken,
  recordBefore,
  writersOf,
} from "../../release/pause/pauseRecord.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { refuseObstacle } from "../../release/applyRelease.ts";
import { isPastStop } from "../../server/stoppedServer.ts";
import { allPaused, pauseAll, waitUntilIdle } from "../../release/pause/pausing.ts";
import type { Step, Observation } from "../../run/step.ts";
import { hasValuesRecord } from "../../release/values/originalValues.ts";
import { readServerState } from "../../server/serverState.ts";
import { proveSoleSuccessor } from "../../server/successor/prove.ts";
import { proveFollowers } from "../../server/successor/proveFollowers.ts";
import { wantsRaft } from "../../release/release.ts";
import { labelAheadOfValues } from "../../server/activeLabel.ts";
import { refuseLosingEdits } from "../editGuard.ts";
import { refuseUnknownStrategy } from "./knownStrategy.ts";
import { ALREADY_MIGRATED } from "../../run/rollbackRefusals.ts";
import { refuseOtherStore } from "../../server/liveSource.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    pause: { file: "pause"; facts: Pause & { suspended: boolean } };
  }
}

const READS = ["nextPodWaived", "nextStartWaived", "followerNodesWaived", "discardEdits"] as const;

export const pause: Step<"pause", typeof READS> = {
  id: "pause",
  reads: READS,

  async observe(ctx): Promise<Observation<"pause">> {
    if (await hasResumed(ctx)) {
      return { state: "done", observed: { note: "the migration has landed; nothing is paused again" } };
    }
    const midway = await isPastStop(ctx);
    const broken = midway ? await pauseBroken(ctx) : undefined;
    if (broken !== undefined) return { state: "refuse", hazard: "F53", ...broken };
    const { release, isMigrated } = await readServerState(ctx);
    // Do not suspend the release of a migration that has completed. Its records of OpenBao's content (the
    // inventories) were removed when it was made permanent, so the run could never reach the step that
    // resumes the release.
    if (ctx.input.method.copiesEntries && !midway && isMigrated && wantsRaft(release) && !isMarked(release)) {
      return {
        state: "refuse",
        hazard: "F5",
        why: `${ctx.input.release} runs on Raft already, and the journal has no record of a migration. Nothing was paused. What to do: ${ALREADY_MIGRATED}`,
      };
    }
    // This step is only done if the old Helm values are recorded, too, because a rollback needs them.
    const recorded = hasValuesRecord(release) || wantsRaft(release);
    if (recorded && (await allPaused(ctx))) return { state: "done", observed: { suspended: true } };
    // The journal records the current state before anything is changed. Step resume restores that state.
    return { state: "todo", observed: { before: await recordBefore(ctx, await writersOf(ctx), midway) } };
  },

  async act(ctx) {
    await labelAheadOfValues(ctx);
    if (!(await isPastStop(ctx))) {
      if (ctx.input.method.copiesEntries) await refuseOtherStore(ctx, await readServerState(ctx));
      await refuseObstacle(ctx);
      await refuseUnknownStrategy(ctx);
      // The stop repeats this proof, but a remedy may need a change of the Helm values, which the pause would hinder.
      if (!ctx.input.method.keepsStore) await proveSoleSuccessor(ctx, "cutover");
      await proveFollowers(ctx);
      await refuseLosingEdits(ctx);
      await deliveryOf(ctx.input).prove(ctx);
    }
    await pauseAll(ctx);
  },

  verify: waitUntilIdle,
};
