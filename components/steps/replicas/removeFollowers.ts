// Shrinks the cluster back to its voters after a follower has failed. If a run is interrupted here, it leaves
// a non-voter behind, which the next run starts again.
import { KubeError } from "../../cluster/kubeClient.ts";
import {
  INACCESSIBLE_FOLDER,
  MISSING_TOOL,
  throwUnlessSucceeded,
  type JobResult,
} from "../../jobs/jobResult.ts";
import { runJob } from "../../jobs/nodeJob.ts";
import { OpenBaoUnreachable } from "../../openbao/openBaoClient.ts";
import { peerOf, UnexpectedReply } from "../../openbao/openBaoStatus.ts";
import { memberHealth, removePeer } from "../../openbao/raftVotes.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { hasResumed } from "../../release/pause/pauseRecord.ts";
import { timeName, VOLUME_FULL } from "../../run/setAside.ts";
import type { Facts, StepContext } from "../../run/step.ts";
import { until } from "../../run/until.ts";
import { serverPods, waitUntilGone, findDataClaim } from "../../server/serverPods.ts";
import { readServerState, podNames } from "../../server/serverState.ts";
import {
  cannotMarkEarly,
  controlsVotes,
  hasVote,
  readMembership,
  clearNonVoterMarks,
  type Membership,
} from "./votes.ts";
import { stopFollowerPods, scale } from "../../server/podControl.ts";
import { storeFolderEnv } from "../../server/storeFolder.ts";

/**
 * The timeout for autopilot to notice that a member is gone. It reports a member as healthy for ten seconds
 * after the last contact, and the rest is a safety margin.
 */
const AUTOPILOT_SECONDS = 30;

/**
 * Returns true if the user's own tool decides how many pods run, which is the case with delivery external,
 * and once the migration is permanent (stage land).
 */
export async function isScaledByUser(ctx: StepContext): Promise<boolean> {
  return deliveryOf(ctx.input).userAppliesValues || (await hasResumed(ctx));
}

/**
 * Stops the followers that are not voters, and removes them from Raft. Returns a description of the resulting
 * state for the user.
 */
export async function removeNonVoters(ctx: StepContext): Promise<string> {
  try {
    return await backToVoters(ctx);
  } catch (error) {
    const isOutside = [KubeError, OpenBaoUnreachable, UnexpectedReply].some((kind) => error instanceof kind);
    if (!isOutside) throw error;
    return `The follower could not be removed from the cluster (${(error as Error).message})`;
  }
}

async function backToVoters(ctx: StepContext): Promise<string> {
  const raft = await readMembership(ctx);
  if (raft === undefined)
    return "There is no leader, so OpenBao is NOT available until enough voters are running and unsealed. No node was removed";
  const pods = podNames((await readServerState(ctx)).statefulSet);
  const keptCount =
    Math.max(
      0,
      pods.findLastIndex((pod) => hasVote(raft, pod)),
    ) + 1;
  const toRemove = pods.slice(keptCount);
  const availability = `OpenBao is available, with ${raft.leader} as the leader`;
  if (toRemove.length === 0) return `${availability}. All pods are voters, so none was removed`;
  const names = toRemove.join(" and ");
  if (await isScaledByUser(ctx))
    return `${availability}. Your own tool sets the number of pods, so this program did not remove ${names}, which cannot vote yet`;
  const hasMarks = await controlsVotes(raft);
  if (!hasMarks) await untilNotPromotable(ctx, toRemove);
  await scale(ctx.kube, ctx.input.namespace, ctx.input.release, keptCount);
  // Stop the pods directly, because a StatefulSet with policy OrderedReady stops no pod while a lower one is
  // not ready.
  await stopFollowerPods(
    ctx,
    (await serverPods(ctx)).filter(({ metadata }) => toRemove.includes(metadata?.name ?? "")),
  );
  try {
    await waitUntilGone(ctx, toRemove);
  } catch (error) {
    if (!(error instanceof KubeError) || error.reason !== "Timeout") throw error;
    return `${availability}. This program has deleted ${names}, which had no vote yet, but Kubernetes has not finished the deletion`;
  }
  if (hasMarks) await removeRaftPeers(ctx, (await readMembership(ctx)) ?? raft, toRemove);
  return `${availability}. ${names} had no vote yet, and ${toRemove.length === 1 ? "was" : "were"} removed from the cluster`;
}

/**
 * Waits until autopilot no longer reports the pods as healthy. Until then it could promote a stopped member
 * that has no non-voter mark.
 */
async function untilNotPromotable(ctx: StepContext, pods: readonly string[]): Promise<void> {
  await until(`autopilot to report ${pods.join(" and ")} as unhealthy`, autopilotSeconds(ctx), async () => {
    const raft = await readMembership(ctx);
    if (raft === undefined) return { seen: "there is no leader, so OpenBao is NOT available" };
    const health = await memberHealth(raft.bao, raft.token);
    const promotable = pods.find(
      (pod) => hasVote(raft, pod) || health?.get(peerOf(raft.peers, pod)?.nodeId ?? pod),
    );
    return promotable === undefined
      ? { value: true }
      : { seen: `${promotable} has a vote, or is about to get one` };
  });
}

/**
 * Removes stopped nodes from Raft, and clears their non-voter marks, so that a later node with the same name
 * can become a voter.
 */
export async function removeRaftPeers(
  ctx: StepContext,
  raft: Membership,
  pods: readonly string[],
): Promise<void> {
  const ids = pods.flatMap((pod) => peerOf(raft.peers, pod)?.nodeId ?? []);
  // OpenBao 2.7 changes the non-voter mark only for members, so the mark has to be removed before the node is.
  if (ids.length > 0 && (await cannotMarkEarly(raft))) {
    await untilNotPromotable(ctx, pods);
    await clearNonVoterMarks(raft, pods);
  }
  for (const id of ids) {
    await removePeer(raft.bao, raft.token, id);
  }
  // Autopilot works from its last view of the cluster. If the mark were cleared while it still lists a
  // removed node, it would add that node again as a voter.
  await until(
    `autopilot to drop ${pods.join(" and ")} from its list of nodes`,
    autopilotSeconds(ctx),
    async () => {
      const health = await memberHealth(raft.bao, raft.token);
      return ids.some((id) => health?.has(id)) ? { seen: "still listed" } : { value: true };
    },
  );
  await clearNonVoterMarks(raft, pods);
}

function autopilotSeconds({ input }: StepContext): number {
  return Math.min(AUTOPILOT_SECONDS, input.podTimeoutSeconds);
}

/**
 * Moves old Raft files into a separate folder on a follower's volume, before that follower starts again. It
 * does so only if the follower is not a member of the cluster, because the old files would then keep it from
 * joining.
 */
export async function clearVolume(ctx: StepContext, ordinal: number): Promise<void> {
  const pod = `${ctx.input.release}-${ordinal}`;
  const claim = await findDataClaim(ctx, pod);
  const raft = claim?.status?.phase === "Bound" ? await readMembership(ctx) : undefined;
  if (raft === undefined || peerOf(raft.peers, pod) !== undefined) return;
  await waitUntilGone(ctx, [pod]);
  ctx.log(
    `${pod} has run before, but is not a member of the Raft cluster. Its old Raft files are moved to a separate folder on its volume`,
  );
  const { moved } = await setFollowerAside(ctx, ordinal, timeName(new Date().toISOString()));
  const observed: Facts<"follower-1"> = { setAsideOn: `data-${pod}` };
  if (moved !== 0) await ctx.journal.append({ step: ctx.input.step, beat: "act", observed });
}

/** Runs the Job that moves the Raft files of a stopped follower into the folder `aside` on its volume. */
export async function setFollowerAside(
  ctx: StepContext,
  ordinal: number,
  aside: string,
): Promise<JobResult["facts"]> {
  const result = await runJob(ctx, {
    name: `openbao-raft-set-aside-${ordinal}`,
    script: "rollbackAside.sh",
    files: { aside, role: "follower" },
    env: await storeFolderEnv(ctx, ordinal),
    ordinal,
    timeoutSeconds: ctx.input.podTimeoutSeconds,
  });
  throwUnlessSucceeded(result, { 24: VOLUME_FULL, 25: INACCESSIBLE_FOLDER, 29: MISSING_TOOL });
  return result.facts;
}
