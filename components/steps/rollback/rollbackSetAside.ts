// Step rollback-set-aside-N moves the Raft files of a former follower out of the way.
// Before: OpenBao is available again after the rollback. The follower's pod is gone, and its volume contains
// old Raft files.
// After: those files are in another folder of the same volume, so that a later migration starts the follower
// with an empty store (I33).
import { verifiedByAct, type Facts, type Step, type StepContext, type Observation } from "../../run/step.ts";
import { asideName, isSetAside } from "../../run/setAside.ts";
import { lostNodeRemedy, serverPods, findDataClaim } from "../../server/serverPods.ts";
import { readServerState } from "../../server/serverState.ts";
import { setFollowerAside } from "../replicas/removeFollowers.ts";
import { ordinalOf } from "../../cluster/stepIds.ts";
import { readState } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "rollback-set-aside-N": {
      file: "rollbackSetAside";
      facts: RaftAside & { claim: string; claimUid: string };
    };
  }
}

const READS = ["rollbackMode"] as const;

export const rollbackSetAside: Step<
  `rollback-set-aside-${number}`,
  typeof READS,
  Facts<`rollback-set-aside-${number}`>
> = {
  id: "rollback-set-aside",
  reads: READS,

  async observe(ctx): Promise<Observation<`rollback-set-aside-${number}`>> {
    const ordinal = followerOf(ctx);
    const pod = `${ctx.input.release}-${ordinal}`;
    const [claim, migration, current, pods] = await Promise.all([
      findDataClaim(ctx, pod),
      readState(ctx),
      readServerState(ctx),
      serverPods(ctx),
    ]);
    if (claim === undefined) return { state: "done", observed: { note: "no volume of this ordinal" } };
    if (isSetAside(migration, ordinal, claim.metadata?.uid ?? "")) {
      return { state: "done", observed: { claimUid: claim.metadata?.uid } };
    }
    const replicas = current.statefulSet.spec?.replicas ?? 0;
    const staysOnRaft = ctx.input.rollbackMode === "one-node";
    const store = staysOnRaft ? "Raft" : "the old storage";
    if (
      !(staysOnRaft ? current.status0?.storageType === "raft" : current.isOnOldStore) ||
      replicas > 1 ||
      pods.some((one) => one.metadata?.name === pod)
    ) {
      return {
        state: "refuse",
        hazard: "F22",
        why: `${pod} is running or may start, or ${ctx.input.release}-0 is not on ${store}, so the Raft files of ${pod} were not set aside. The rollback can continue when ${ctx.input.release}-0 is the only server and runs on ${store}`,
        remedy: lostNodeRemedy([pod]),
      };
    }
    return { state: "todo", observed: { claim: claim.metadata?.name } };
  },

  async act(ctx): Promise<Facts<`rollback-set-aside-${number}`>> {
    const ordinal = followerOf(ctx);
    const facts = await setFollowerAside(ctx, ordinal, asideName(await readState(ctx)));
    const claim = await findDataClaim(ctx, `${ctx.input.release}-${ordinal}`);
    return { ...facts, claimUid: claim?.metadata?.uid };
  },

  verify: verifiedByAct,
};

function followerOf(ctx: StepContext): number {
  const ordinal = ordinalOf(ctx.input.step);
  if (ordinal === 0) throw new Error(`step "${ctx.input.step}" names no follower; this is a bug`);
  return ordinal;
}
