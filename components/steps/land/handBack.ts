// Before: step resume has resumed everything that was paused.
// After: this program is no field manager of the objects that deploy and run the server, and the HelmRelease has no
// annotation of Pulumi's. The StatefulSet counts the pod that has copied the data as updated. No pod has restarted.
import { handBackObjects, handBackPatches } from "../../release/handBack.ts";
import { readRelease } from "../../release/releaseReader.ts";
import { type Facts, type Observation, type Step, verifiedByAct } from "../../run/step.ts";
import { externalSecretPaths } from "../verify/externalSecrets.ts";
import { resultOf } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    /** `hadRaftLayer` keeps what the HelmRelease's field managers showed. `denied` counts the objects that are left. */
    "hand-back": { file: "handBack"; facts: { hadRaftLayer: boolean; denied: number } };
  }
}

const READS = ["externalSecrets"] as const;

export const handBack: Step<"hand-back", typeof READS, Facts<"hand-back">> = {
  id: "hand-back",
  reads: READS,

  async observe(ctx): Promise<Observation<"hand-back">> {
    if ((await resultOf(ctx, "resume")) === undefined)
      return {
        state: "refuse",
        hazard: "F72",
        why: "step resume is not done, so the release is still paused",
      };
    // The journal does not decide this, because a stack with a new Pulumi state patches the HelmRelease again.
    if ((await handBackPatches(ctx, await externalSecretPaths(ctx))).size === 0)
      return { state: "done", observed: {} };
    return {
      state: "todo",
      observed: { hadRaftLayer: (await readRelease(ctx.kube, ctx.input)).hasRaftLayer },
    };
  },

  act: async (ctx) => ({ denied: await handBackObjects(ctx, await externalSecretPaths(ctx)) }),

  verify: verifiedByAct,
};
