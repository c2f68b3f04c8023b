// Step rollback-one-node shrinks the Raft cluster to a single node.
// Before: openbao-0 is the leader and the only voter.
// After: openbao-0 is the only Raft member and the only pod, and the release has one replica. The values of
// step service-values are removed. This ends the rollback
// in the mode one-node. The migration is back at the end of stage cutover, so what that stage paused
// stays paused.
import type { Observation, Step } from "../../run/step.ts";
import {
  removeFollowers,
  replicasNow,
  returnToOneReplica,
  soleVoter,
  verifyOneNode,
} from "./shrinkToOneNode.ts";
import { readState } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "rollback-one-node": { file: "rollbackOneNode"; facts: { replicas: number; peers: number } };
  }
}

const READS = ["discardEdits", "valuesFile"] as const;

export const rollbackOneNode: Step<"rollback-one-node", typeof READS> = {
  id: "rollback-one-node",
  reads: READS,
  needsPause: true,

  async observe(ctx): Promise<Observation<"rollback-one-node">> {
    if (!(await readState(ctx)).rollback.isUnderWay)
      return { state: "done", observed: { note: "no rollback is under way" } };
    const { peers } = await soleVoter(ctx);
    return { state: "todo", observed: { replicas: await replicasNow(ctx), peers: peers.length } };
  },

  async act(ctx) {
    const nodeCount = Math.max(ctx.input.replicas, await replicasNow(ctx));
    await returnToOneReplica(ctx);
    await removeFollowers(ctx, nodeCount);
  },

  verify: verifyOneNode,
};
