// Step fence-file-storage makes sure that the fence file blocks the old store.
// Before: openbao-0 runs on Raft.
// After: no server can start on the old store, whichever Helm values are applied later. From here on,
// only a rollback removes the fence file. Step carry or step set-aside has normally written it before the
// first start on Raft. This step confirms that, and writes the file if an earlier version of this program did
// the migration.
import { verifiedByAct, type Facts, type Step, type Observation } from "../../run/step.ts";
import { setGuard } from "../../server/volumeGuard.ts";
import { readServerState } from "../../server/serverState.ts";
import { kubectl } from "../../config/commands.ts";
import { resultOf, readState } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "fence-file-storage": { file: "fenceFileStorage"; facts: OnNode & IssuerFiles & { fenced: boolean } };
  }
}

export const fenceFileStorage: Step<"fence-file-storage", [], Facts<"fence-file-storage">> = {
  id: "fence-file-storage",
  reads: [],

  async observe(ctx): Promise<Observation<"fence-file-storage">> {
    const done = await resultOf(ctx, "fence-file-storage");
    if (done !== undefined) return { state: "done", observed: done.observed };
    const { setAsideFrom } = (await readState(ctx)).oldStore;
    if (!ctx.input.method.copiesEntries && setAsideFrom === "raft")
      return { state: "done", observed: { note: "the source was on Raft" } };
    const { isMigrated, pod0 } = await readServerState(ctx);
    if (isMigrated) return { state: "todo", observed: { node: pod0?.spec?.nodeName } };
    return {
      state: "refuse",
      hazard: "F68",
      why: `${ctx.input.release}-0 does not run on Raft, so its old store may still have the current data. This step did not write the fence file, which blocks the old store`,
      remedy: ["Find out why in the server's log:", kubectl(["logs", `${ctx.input.release}-0`])],
    };
  },

  async act(ctx): Promise<Facts<"fence-file-storage">> {
    const { pod0 } = await readServerState(ctx);
    return { fenced: true, issuerFiles: await setGuard(ctx, "file", pod0?.spec?.nodeName) };
  },

  verify: verifiedByAct,
};
