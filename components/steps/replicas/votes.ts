// Controls when followers become voters. With two voters, the failure of either loses the quorum. So each
// follower is marked as a non-voter before its pod starts, and followers are promoted in pairs once both have
// stayed up (docs/adr/0011-followers-vote-last.md).
import { setTimeout as delay } from "node:timers/promises";
import type { OpenBao } from "../../openbao/openBaoClient.ts";
import { peerOf, raftPeers, type RaftPeer } from "../../openbao/openBaoStatus.ts";
import {
  markNonVoter,
  marksOnlyMembers,
  canControlVotes,
  memberHealth,
  unmarkNonVoter,
} from "../../openbao/raftVotes.ts";
import type { StepContext } from "../../run/step.ts";
import { until } from "../../run/until.ts";
import { currentLeader, leaderPod } from "../../server/leader.ts";
import { readServerState, podNames } from "../../server/serverState.ts";
import type { Credential } from "../../openbao/keys/concealed.ts";

/** The timeout for writing the non-voter marks. It allows for a leader that is busy, or for an election. */
const ANSWER_SECONDS = 60;
/**
 * The poll interval for new members. It must be short, because autopilot by default promotes a new member
 * after ten seconds.
 */
const NEW_MEMBER_POLL_MS = 500;

/** The Raft cluster, as its leader sees it. */
export interface Membership {
  readonly leader: string;
  readonly bao: OpenBao;
  readonly token: Credential;
  readonly peers: readonly RaftPeer[];
}

/** Reads the members of the Raft cluster from the leader. Returns undefined if there is no leader. */
export async function readMembership(ctx: StepContext): Promise<Membership | undefined> {
  const reading = ctx.token();
  // A missing token matters only if there is a leader.
  reading.catch(() => undefined);
  // The second attempt first waits for a busy first server.
  const leader =
    (await currentLeader(ctx)) ?? (await leaderPod(ctx, podNames((await readServerState(ctx)).statefulSet)));
  if (leader === undefined) return undefined;
  const [bao, token] = [ctx.bao(leader), await reading];
  return { leader, bao, token, peers: await raftPeers(bao, token) };
}

export function hasVote(raft: Membership | undefined, pod: string): boolean {
  return peerOf(raft?.peers ?? [], pod)?.voter === true;
}

/**
 * Returns true if this program can keep a node from becoming a voter. That needs autopilot and a token with
 * the necessary permissions. Otherwise OpenBao promotes nodes by itself.
 */
export async function controlsVotes({ bao, token }: Membership): Promise<boolean> {
  return (await canControlVotes(bao, token)) && (await memberHealth(bao, token)) !== undefined;
}

/**
 * Marks a pod's node as a non-voter. For a node with a random id, and for any node on OpenBao 2.7, the mark
 * takes effect only if the node has already joined.
 * @returns false if the node is already a voter, if there is no leader, or if this program cannot control the
 * promotion
 */
export async function withholdVote(ctx: StepContext, pod: string): Promise<boolean> {
  const raft = await readMembership(ctx);
  if (raft === undefined || hasVote(raft, pod) || !(await controlsVotes(raft))) return false;
  await writeMarks(raft, [pod], markNonVoter);
  return true;
}

/**
 * Runs `work`. If the server cannot mark a node as a non-voter before it joins, this function meanwhile polls
 * the members, and marks each follower as soon as it has joined. That also covers a follower that a hook
 * unseals and that crashes at once.
 */
export async function whileMarkingNewMembers<T>(ctx: StepContext, work: () => Promise<T>): Promise<T> {
  const raft = await readMembership(ctx);
  if (raft === undefined || !(await controlsVotes(raft)) || !(await cannotMarkEarly(raft))) return work();
  const marked = new Set<string>();
  const followers = Array.from(
    { length: ctx.input.replicas - 1 },
    (_, at) => `${ctx.input.release}-${at + 1}`,
  );
  const markNewMembers = async (): Promise<void> => {
    const now = await readMembership(ctx);
    const fresh = followers.filter(
      (pod) => !marked.has(pod) && peerOf(now?.peers ?? [], pod)?.voter === false,
    );
    if (now === undefined || fresh.length === 0) return;
    await writeMarks(now, fresh, markNonVoter);
    fresh.forEach((pod) => marked.add(pod));
  };
  const ended = new AbortController();
  const watching = (async (): Promise<void> => {
    for (let isLast = false; !isLast;) {
      isLast = await delay(NEW_MEMBER_POLL_MS, false, { signal: ended.signal }).catch(() => true);
      // A failed poll is repeated. A lasting fault also stops `work`, which reports it.
      await markNewMembers().catch(() => undefined);
    }
  })();
  try {
    return await work();
  } finally {
    ended.abort();
    await watching;
  }
}

/**
 * Returns true if the server can mark a node as a non-voter only after the node has joined, as on OpenBao
 * 2.7.
 */
export async function cannotMarkEarly({ bao, token }: Membership): Promise<boolean> {
  return marksOnlyMembers(bao, token);
}

/** Marks these nodes as non-voters, so that autopilot demotes them in its next round. */
export function demote(raft: Membership, nodeIds: readonly string[]): Promise<void> {
  return writeMarks(raft, nodeIds, markNonVoter);
}

/** Clears the non-voter marks of these pods' nodes, so that autopilot can promote them. */
export async function clearNonVoterMarks(raft: Membership, pods: readonly string[]): Promise<void> {
  if (await controlsVotes(raft)) await writeMarks(raft, pods, unmarkNonVoter);
}

/**
 * Sets or clears the non-voter marks with `write`, and repeats this until all of them read back correctly.
 * Autopilot runs concurrently, and can undo a write.
 */
async function writeMarks(
  { leader, bao, token, peers }: Membership,
  pods: readonly string[],
  write: typeof markNonVoter,
): Promise<void> {
  const ids = new Set(pods.flatMap((pod) => [pod, peerOf(peers, pod)?.nodeId ?? pod]));
  await until(`${leader} to record whether ${pods.join(" and ")} may vote`, ANSWER_SECONDS, async () => {
    const found: boolean[] = [];
    for (const id of ids) {
      found.push(await write(bao, token, id));
    }
    return found.every(Boolean)
      ? { value: true }
      : { seen: "the non-voter setting has not taken effect yet" };
  });
}
