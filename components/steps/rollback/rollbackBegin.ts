// Step rollback-begin checks that a rollback is possible, and records its start.
// Before: the migration has not been made permanent (stage land).
// After: the deployment tool and the CronJobs are paused, and the journal records that a rollback is under
// way. No restart of the server begins a copy to Raft. The migration cannot continue until the rollback ends.
import { isLeftResumed } from "../../release/applyRelease.ts";
import { hasMigrationValues, hasValuesRecord } from "../../release/values/originalValues.ts";
import { isMarked, isPaused, recordBefore, writersOf } from "../../release/pause/pauseRecord.ts";
import { pauseAll, waitUntilIdle } from "../../release/pause/pausing.ts";
import { otherModeRefusal } from "../../run/state/rollbackProgress.ts";
import { rendersRaft } from "../../server/renderedConfig.ts";
import type { Observation, Step, StepContext } from "../../run/step.ts";
import { removeCopyContainer } from "../../server/copyInPod.ts";
import { endLeaderOnly } from "../../server/leaderOnly.ts";
import { readServerState } from "../../server/serverState.ts";
import { proveSoleSuccessor } from "../../server/successor/prove.ts";
import type { RollbackMode } from "../../config/rollbackMode.ts";
import { keepRunningImage, refuseUnlessWayBack } from "./wayBack.ts";
import { docsPath } from "../../config/commands.ts";
import { landedRefusal, methodRefusal } from "../../run/rollbackRefusals.ts";
import { readState } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "rollback-begin": {
      file: "rollbackBegin";
      facts: Pause & { begun: boolean; flipped: boolean; fileDataAsOf: string; way: RollbackMode };
    };
  }
}

const READS = ["nextPodWaived", "nextStartWaived", "wayBackWaived", "rollbackMode"] as const;

export const rollbackBegin: Step<"rollback-begin", typeof READS> = {
  id: "rollback-begin",
  reads: READS,

  async observe(ctx): Promise<Observation<"rollback-begin">> {
    const migration = await readState(ctx);
    const { phase, oldStore, rollback } = migration;
    const { release, status0, valuesSelectRaft, isOnOldStore } = await readServerState(ctx);
    const { method } = ctx.input;
    const rollbackMode = modeOf(ctx);
    const source = method.copiesEntries || !(await rendersRaft(ctx)) ? "file" : "raft";
    const otherMethod = rollbackMode === "one-node" ? undefined : methodRefusal(method, oldStore, source);
    if (otherMethod !== undefined) return { state: "refuse", hazard: "F80", why: otherMethod };
    const otherMode = otherModeRefusal(migration, rollbackMode);
    if (otherMode !== undefined) return { state: "refuse", hazard: "F67", ...otherMode };
    const isChanged = hasMigrationValues(release, method);
    // A release that has the migration's values and lacks the annotation with which this program marks it as suspended was
    // handed back to the deployment tool for good (stage land), even if the journal was lost.
    if (phase.name === "landed" || (isChanged && !isMarked(release) && !rollback.isUnderWay)) {
      return {
        state: "refuse",
        hazard: "F79",
        why: `${landedRefusal(migration, new Date())}. Set openbao-migration:rollback to false, and repair Raft instead`,
      };
    }
    if (isPaused(release) && (await hasBegun(ctx))) return { state: "done", observed: { begun: true } };
    if (method.keepsStore && !isChanged && !isMarked(release) && !rollback.isUnderWay)
      return nothingDone("it is one Raft node, and nothing is paused");
    if (
      status0 !== undefined &&
      isOnOldStore &&
      !valuesSelectRaft &&
      !isPaused(release) &&
      !isLeftResumed(release)
    ) {
      if (!status0.sealed) return nothingDone("it serves from the old storage, and nothing is paused");
      // The store was already lost before the migration (migration method restore, from a snapshot file), so a
      // rollback cannot bring it back.
      if (!status0.initialized && !rollback.isUnderWay)
        return nothingDone("its old store is empty, as it was");
    }
    if (valuesSelectRaft && !hasValuesRecord(release) && rollbackMode !== "one-node") {
      return {
        state: "refuse",
        hazard: "F96",
        why:
          oldStore.lastWrittenAt === undefined && !isOnOldStore
            ? "the release has no record of its old Helm values, and the journal has no record that the server was stopped. So stage land has completed the migration, and the old store lacks everything written since. Set openbao-migration:rollback to false"
            : `the release has no record of its old Helm values. Restore those values by hand as ${docsPath("rollback.md")} describes, and leave the release paused`,
      };
    }
    // If this step has to pause the release itself, first record in the journal the state of the objects that
    // it will pause. Step rollback-resume restores that state.
    const before = isPaused(release)
      ? undefined
      : await recordBefore(ctx, await writersOf(ctx), valuesSelectRaft);
    return {
      state: "todo",
      observed: {
        fileDataAsOf: oldStore.lastWrittenAt,
        flipped: valuesSelectRaft,
        before,
        way: rollbackMode,
      },
    };
  },

  async act(ctx) {
    const { release, isMigrated } = await readServerState(ctx);
    // The stop repeats these checks, but by then the followers may have lost their votes.
    const leavesRaft = isMigrated && ctx.input.rollbackMode !== "one-node";
    if (leavesRaft) {
      await refuseUnlessWayBack(ctx);
      await proveSoleSuccessor(ctx, "rollback");
    }
    if (!isPaused(release)) await pauseAll(ctx);
    await endLeaderOnly(ctx);
    await removeCopyContainer(ctx);
    if (leavesRaft) await keepRunningImage(ctx);
  },

  verify: async (ctx) => ({ ...(await waitUntilIdle(ctx)), way: modeOf(ctx) }),
};

function modeOf({ input }: Pick<StepContext<"rollbackMode">, "input">): RollbackMode {
  return input.rollbackMode ?? "discard-writes";
}

function nothingDone(note: string): Observation<"rollback-begin"> {
  return { state: "done", observed: { note } };
}

/**
 * Returns true if step rollback-begin has completed for the current rollback. A journal entry that only
 * records its start ("act") is not enough, because a Job that writes to OpenBao may still be running. A
 * rollback that was cancelled since, or that used another mode, does not count either.
 */
async function hasBegun({ journal, input }: StepContext<"rollbackMode">): Promise<boolean> {
  const { afterMigration, rollback } = await readState({ journal });
  return afterMigration().step("rollback-begin").isDone && rollback.mode === modeOf({ input });
}
