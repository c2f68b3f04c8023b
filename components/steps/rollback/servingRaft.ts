import { firstHasEveryWrite } from "../../run/state/rollbackProgress.ts";
import type { Refusal, StepContext } from "../../run/step.ts";
import { leaderAfterElection } from "../../server/leader.ts";
import { podNames, readServerState } from "../../server/serverState.ts";
import { readMembership, type Membership } from "../replicas/votes.ts";
import { docsPath } from "../../config/commands.ts";
import { supplyToken, tokenProblem } from "../../openbao/keys/tokenProblem.ts";
import { readState } from "../../run/state/readState.ts";
import { isSource } from "../../sources/sourceKinds.ts";

export const NOT_SERVING = "Raft does not serve, and no other node has a write that the first one lacks";

/**
 * Returns the Raft membership if the cluster has a leader. Without a leader, it returns undefined if this
 * rollback mode can continue anyway, and otherwise a refusal.
 */
export async function servingRaft(
  ctx: StepContext<"rollbackMode">,
): Promise<Membership | Refusal | undefined> {
  const { statefulSet, status0 } = await readServerState(ctx);
  const pods = podNames(statefulSet);
  // Only the former values can help a single Raft node that does not start with those for a cluster.
  const needsLeader = ctx.input.rollbackMode === "one-node" && !ctx.input.method.keepsStore;
  const mayGoOn = !needsLeader && firstHasEveryWrite(await readState(ctx));
  if (isSource(status0?.storageType) && ctx.input.rollbackMode !== "one-node") return undefined;
  const isDown = mayGoOn && (status0?.sealed !== false || pods.length === 0);
  const hasLeader = !isDown && (await leaderAfterElection(ctx, pods)) !== undefined;
  const raft = hasLeader ? await membershipOrRefusal(ctx) : undefined;
  if (raft !== undefined || mayGoOn) return raft;
  return {
    state: "refuse",
    hazard: "F43",
    why: "Raft has no leader. Nothing was changed",
    remedy: `Only a leader knows which volume has every write. Scale the StatefulSet to the replicas that it had, and unseal the servers. If Raft is beyond repair, read ${docsPath("rollback.md")} first.`,
  };
}

async function membershipOrRefusal(ctx: StepContext): Promise<Membership | Refusal | undefined> {
  try {
    return await readMembership(ctx);
  } catch (error) {
    const problem = tokenProblem(error);
    if (problem === undefined) throw error;
    return {
      state: "refuse",
      hazard: "F27",
      why: `OpenBao is available on Raft, and a rollback that keeps its writes needs a token: ${problem}`,
      remedy: supplyToken(ctx.input),
    };
  }
}
