// Of two voters neither leads alone. So a follower's vote is held back from before its pod starts, and followers get their
// votes in pairs, once both have stayed up (docs/adr/0011-followers-vote-last.md).
import type { OpenBao } from "../../openbao/openBaoClient";
import { peerOf, raftPeers, type RaftPeer } from "../../openbao/openBaoStatus";
import { holdVote, mayHoldVotes, memberHealth, releaseVote } from "../../openbao/raftVotes";
import type { StepContext } from "../../run/step";
import { until } from "../../run/until";
import { leaderPod, readServerState, podNames } from "../../server/serverState";

/** For a leader that is busy, or is being elected. */
const ANSWER_SECONDS = 60;

/** The Raft cluster, as its leader sees it. */
export interface Membership {
  readonly leader: string;
  readonly bao: OpenBao;
  readonly token: string;
  readonly peers: readonly RaftPeer[];
}

/** Undefined while no server leads. */
export async function membership(ctx: StepContext): Promise<Membership | undefined> {
  const { statefulSet } = await readServerState(ctx);
  const leader = await leaderPod(ctx, podNames(statefulSet));
  if (leader === undefined) return undefined;
  const [bao, token] = [ctx.bao(leader), await ctx.token()];
  return { leader, bao, token, peers: await raftPeers(bao, token) };
}

export function hasVote(raft: Membership | undefined, pod: string): boolean {
  return peerOf(raft?.peers ?? [], pod)?.voter === true;
}

/** False for a token without the rights, and where autopilot is off: OpenBao then gives the votes by itself. */
export async function controlsVotes({ bao, token }: Membership): Promise<boolean> {
  return (await mayHoldVotes(bao, token)) && (await memberHealth(bao, token)) !== undefined;
}

/**
 * Keeps the node of a pod from voting. A node with a random id can be held only once it has joined.
 * @returns false if it has a vote already, if no server leads, or if this program does not control the votes
 */
export async function holdBack(ctx: StepContext, pod: string): Promise<boolean> {
  const raft = await membership(ctx);
  if (raft === undefined || hasVote(raft, pod) || !(await controlsVotes(raft))) return false;
  await mark(ctx, raft, [pod], holdVote);
  return true;
}

/** Has autopilot take the votes of these nodes, at its next round. */
export function demote(ctx: StepContext, raft: Membership, nodeIds: readonly string[]): Promise<void> {
  return mark(ctx, raft, nodeIds, holdVote);
}

/** Ends the hold on the nodes of these pods, where there is one. */
export async function release(ctx: StepContext, raft: Membership, pods: readonly string[]): Promise<void> {
  if (await controlsVotes(raft)) await mark(ctx, raft, pods, releaseVote);
}

/** Autopilot reads the marks while they are written, and can undo one: they are written until all are found so. */
async function mark(
  ctx: StepContext,
  { leader, bao, token, peers }: Membership,
  pods: readonly string[],
  write: typeof holdVote,
): Promise<void> {
  const ids = new Set(pods.flatMap((pod) => [pod, peerOf(peers, pod)?.nodeId ?? pod]));
  await until(`${leader} to note whether ${pods.join(" and ")} may vote`, ANSWER_SECONDS, async () => {
    const found: boolean[] = [];
    for (const id of ids) {
      await ctx.fence.assertHeld();
      found.push(await write(bao, token, id));
    }
    return found.every(Boolean) ? { value: true } : { seen: "it has changed the note again" };
  });
}
