// Step rollback-flux resumes the objects that this program has paused, if step rollback-resume had to leave
// them paused.
// Before: the rollback has ended. The paused objects are either resumed, or wait until Git selects the
// single server again.
// After: all paused objects are resumed, and this program is no field manager of them. Until Git selects the
// single server, this step refuses and explains why, and each `pulumi up` checks again.
import { checkGitIsStandalone } from "../land/gitProof.ts";
import { writersOf, isPaused } from "../../release/pause/pauseRecord.ts";
import { resumeWithoutRestart } from "../land/resuming.ts";
import type { Step, Facts, Observation } from "../../run/step.ts";
import { readServerState } from "../../server/serverState.ts";
import { refuseRaft, refusalUnlessRolledBack } from "./rollbackResume.ts";
import { handBackObjects, handBackPatches } from "../../release/handBack.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "rollback-flux": { file: "rollbackFlux"; facts: { suspended: boolean; git: string } };
  }
}

const READS = ["git"] as const;

export const rollbackFlux: Step<"rollback-flux", typeof READS> = {
  id: "rollback-flux",
  reads: READS,

  async observe(ctx): Promise<Observation<"rollback-flux">> {
    const { release } = await readServerState(ctx);
    // Check all paused objects, not only the HelmRelease: a run that died may have resumed only the
    // HelmRelease, or paused only its owner. Check `suspend` too, because an object that somebody resumed by
    // hand keeps the pause annotation.
    if (!(await writersOf(ctx)).some(isPaused)) {
      const state = (await handBackPatches(ctx)).size === 0 ? "done" : "todo";
      return { state, observed: { suspended: release.suspended } };
    }
    const refusal = await refusalUnlessRolledBack(ctx);
    if (refusal !== undefined) return refusal;
    const proof = await checkGitIsStandalone(ctx, release);
    return proof.standalone
      ? { state: "todo", observed: { git: proof.why } }
      : {
          state: "refuse",
          hazard: "F69",
          why: `the rollback is done and OpenBao is available, but the release and the CronJobs stay paused: ${proof.why}`,
          remedy: proof.remedy ?? [],
        };
  },

  async act(ctx) {
    if ((await writersOf(ctx)).some(isPaused)) await resumeWithoutRestart(ctx);
    await handBackObjects(ctx);
  },

  async verify(ctx): Promise<Facts<"rollback-flux">> {
    return { suspended: await refuseRaft(ctx) };
  },
};
