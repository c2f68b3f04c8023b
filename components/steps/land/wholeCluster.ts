// Checks, directly before an action that cannot be undone, that the Raft cluster has all its servers. The gate's
// verdict is not enough, because it can be older than several stages of the same run.
import { KubeError } from "../../cluster/kubeClient.ts";
import { own } from "../../config/commands.ts";
import { OpenBaoUnreachable } from "../../openbao/openBaoClient.ts";
import { peerOf, raftPeers, UnexpectedReply } from "../../openbao/openBaoStatus.ts";
import { memberHealth, restoreVoters, voterProblems } from "../../openbao/raftVotes.ts";
import type { Obstacle, StepContext } from "../../run/step.ts";
import { until } from "../../run/until.ts";
import { untilCaughtUp } from "../../server/catchUp.ts";
import { leaderAfterElection } from "../../server/leader.ts";
import { podNames, readSealStatus, readServerState } from "../../server/serverState.ts";

const SHOW_STATUS = ["This shows the state of each server, and how to unseal one:", own("status")];

/**
 * Returns what is wrong, unless there is a leader and every server is an unsealed voter that has caught up. A
 * cluster whose state cannot be read counts as degraded.
 */
export async function whyClusterIsDegraded(ctx: StepContext): Promise<Obstacle | undefined> {
  try {
    return await findProblem(ctx);
  } catch (error) {
    const isTimeout = error instanceof KubeError && error.reason === "Timeout";
    if (isTimeout || error instanceof UnexpectedReply || error instanceof OpenBaoUnreachable)
      return { why: error.message, remedy: SHOW_STATUS };
    throw error;
  }
}

async function findProblem(ctx: StepContext): Promise<Obstacle | undefined> {
  const pods = podNames((await readServerState(ctx)).statefulSet);
  const { replicas, podTimeoutSeconds } = ctx.input;
  if (pods.length !== replicas)
    return { why: `the StatefulSet has ${pods.length} replicas, expected ${replicas}` };
  for (const pod of pods) {
    const status = await readSealStatus(ctx, pod);
    if (status === undefined) return { why: `${pod} does not answer`, remedy: SHOW_STATUS };
    if (status.storageType !== "raft" || status.sealed)
      return { why: `${pod} is not unsealed on Raft`, remedy: SHOW_STATUS };
  }
  const leader = await leaderAfterElection(ctx, pods);
  if (leader === undefined) return { why: "no node reports that it is the active node", remedy: SHOW_STATUS };
  const [bao, token] = [ctx.bao(leader), await ctx.token()];
  const peers = await raftPeers(bao, token);
  const problems = voterProblems(peers, pods);
  if (problems.length > 0) return { why: problems.join(", "), remedy: restoreVoters() };
  const followers = pods.filter((pod) => pod !== leader);
  await untilCaughtUp(ctx, followers);
  // While no client writes, a follower that is cut off has the leader's index, too. Only autopilot notices it.
  return until("the leader to be in contact with every follower", podTimeoutSeconds, async () => {
    const health = await memberHealth(bao, token).catch(ignoreForbidden);
    const lost = followers.filter((pod) => health?.get(peerOf(peers, pod)?.nodeId ?? pod) === false);
    return lost.length === 0
      ? { value: undefined }
      : { seen: `autopilot reports ${lost.join(", ")} as unhealthy` };
  });
}

/** The gate does not require the permission to read autopilot's state. */
function ignoreForbidden(error: unknown): undefined {
  if (error instanceof UnexpectedReply && error.status === 403) return undefined;
  throw error;
}
