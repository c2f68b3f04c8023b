// Step set-aside moves an old Raft store out of the way, so that the server can start on an empty one.
// Before: no server pod exists. The final snapshot is taken, if the migration method needs one.
// After: there is no Raft store at the root of the volume. An old Raft store is kept intact in another folder
// of the volume, and its keys have a copy. The data of a file storage is not touched.
import { migrationEnv, foreignMarkerMessage } from "../../server/emptyStore.ts";
import { MISSING_TOOL, throwUnlessSucceeded } from "../../jobs/jobResult.ts";
import { backUpKeys, backUpTestedKeys } from "../../server/unseal/keyBackup.ts";
import { provenKey } from "../../server/unseal/provenKey.ts";
import { runJob } from "../../jobs/nodeJob.ts";
import { rendersRaft } from "../../server/renderedConfig.ts";
import { verifiedByAct, type Facts, type Step, type Observation } from "../../run/step.ts";
import { SERVER_RUNS } from "../../run/setAside.ts";
import { nodeAtStop } from "../../server/serverPods.ts";
import { oldRaftAsideJob } from "../../jobs/stepJobs.ts";
import { isStarted, readServerState, stopServerRemedy } from "../../server/serverState.ts";
import { needsFinalSnapshot, snapshotAgain } from "./finalSnapshot.ts";
import { resultOf } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "set-aside": {
      file: "setAside";
      facts: { storage: Storage; moved: number; files: number; bytes: number; keyCopy: string };
    };
  }
}

const READS = ["snapshot"] as const;

export const setAside: Step<"set-aside", typeof READS, Facts<"set-aside">> = {
  id: "set-aside",
  reads: READS,
  needsPause: true,

  async observe(ctx): Promise<Observation<"set-aside">> {
    const current = await readServerState(ctx);
    const done = await resultOf(ctx, "set-aside");
    if (done !== undefined) return { state: "done", observed: done.observed };
    if (current.isMigrated)
      return { state: "done", observed: { note: "the data is in its new place already" } };
    const fromSource = ctx.input.method.finalSnapshot;
    if (isStarted(current)) {
      const why = `${ctx.input.release}-0 is running, so its store is in use${fromSource ? ". What clients have written will be migrated, too" : ""}`;
      return { state: "refuse", hazard: "F22", why, remedy: stopServerRemedy(ctx) };
    }
    if (fromSource && (await resultOf(ctx, "final-snapshot")) === undefined)
      return {
        state: "refuse",
        hazard: "F72",
        why: "the journal does not record a snapshot from after the server was stopped",
      };
    // The journal records the old storage type. From it, a rollback knows whether the store to return to is
    // still at the root of the volume.
    return { state: "todo", observed: { storage: (await rendersRaft(ctx)) ? "raft" : "file" } };
  },

  async act(ctx): Promise<Facts<"set-aside">> {
    while (ctx.input.method.finalSnapshot && (await needsFinalSnapshot(ctx, await readServerState(ctx))))
      await snapshotAgain(ctx);
    // A migration that starts with an empty store and new keys (reseed) does not need the old key, so it
    // copies the key Secret without testing it. The other migration methods refuse a wrong key before any
    // file is moved.
    const keyCopy = ctx.input.method.makesNewKeys
      ? await backUpKeys(ctx)
      : await backUpTestedKeys(ctx, (await provenKey(ctx)).unsealKey);
    const env = await migrationEnv(ctx);
    const result = await runJob(ctx, oldRaftAsideJob(ctx.input, { env, node: await nodeAtStop(ctx) }));
    // With these exit codes the Job has not moved any file. The journal records that, so that the preflight
    // gate still allows switching to another migration method.
    if ([20, 21].includes(result.exitCode))
      await ctx.journal.append({
        step: ctx.input.step,
        beat: "refused",
        observed: { moved: 0 } satisfies Facts<"set-aside">,
      });
    throwUnlessSucceeded(result, {
      20: [
        "the volume has an older Raft store in .openbao-raft-migration/old-raft, from an earlier migration. Move it off the volume",
        "F19",
      ],
      21: [foreignMarkerMessage(env.MIGRATION), "F93"],
      22: SERVER_RUNS,
      23: [
        "a run was killed in the middle of this step, and then a server was started and created a new store. The old store is in .openbao-raft-migration/old-raft: leave it there. Move the files that are named here off the volume",
        "F19",
      ],
      29: MISSING_TOOL,
    });
    return { ...result.facts, keyCopy };
  },

  verify: verifiedByAct,
};
