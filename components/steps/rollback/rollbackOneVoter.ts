// Step rollback-one-voter makes openbao-0 the leader and demotes all other nodes to non-voters.
// Before: Raft is available, or openbao-0 is the only node that has ever been a voter.
// After: openbao-0 is the leader and the only voter, so its volume has every write that Raft acknowledges.
// The other nodes still replicate as non-voters.
import { memberHealth } from "../../openbao/raftVotes.ts";
import { peerOf } from "../../openbao/openBaoStatus.ts";
import {
  logProgress,
  Refused,
  type Facts,
  type Observation,
  type Step,
  type StepContext,
} from "../../run/step.ts";
import { until } from "../../run/until.ts";
import { podNames, readServerState } from "../../server/serverState.ts";
import { stepDown } from "../../server/stepDown.ts";
import { controlsVotes, demote, readMembership, type Membership } from "../replicas/votes.ts";
import { NOT_SERVING, servingRaft } from "./servingRaft.ts";
import { kubectl, docsPath } from "../../config/commands.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "rollback-one-voter": { file: "rollbackOneVoter"; facts: { voters: number; leader: string } };
  }
}

/**
 * How often a leader is asked to step down. One request may not be enough, because Raft may elect the same
 * node again.
 */
const STEP_DOWNS = 5;
/**
 * The timeout for a demotion or an election. Autopilot demotes a node in its next round, within 10 s, and the
 * rest is a safety margin.
 */
const VOTE_SECONDS = 120;

const READS = ["rollbackMode"] as const;

export const rollbackOneVoter: Step<"rollback-one-voter", typeof READS> = {
  id: "rollback-one-voter",
  reads: READS,
  needsPause: true,

  async observe(ctx): Promise<Observation<"rollback-one-voter">> {
    const raft = await servingRaft(ctx);
    if (raft === undefined || "state" in raft)
      return raft ?? { state: "done", observed: { note: NOT_SERVING } };
    const first = `${ctx.input.release}-0`;
    const observed = { voters: raft.peers.filter(({ voter }) => voter).length, leader: raft.leader };
    if (observed.voters === 1 && raft.leader === first) return { state: "done", observed };
    if (!(await controlsVotes(raft))) return { state: "refuse", hazard: "F27", why: NO_CONTROL };
    const own = peerOf(raft.peers, first);
    if (own?.voter === true && (await memberHealth(raft.bao, raft.token))?.get(own.nodeId) === true)
      return { state: "todo", observed };
    return {
      state: "refuse",
      hazard: "F70",
      why: `${first} is not a healthy voter, but the rollback needs it as the only remaining node. Nothing was changed. Start and unseal it`,
    };
  },

  async act(ctx) {
    // First demote every node but the leader and openbao-0, so that a step-down leaves no other candidate.
    // Among several candidates, Raft may pass over openbao-0 again and again. Then demote the former leader.
    await demoteOtherVoters(ctx, await waitForLeader(ctx));
    await demoteOtherVoters(ctx, await makeFirstPodLeader(ctx));
  },

  async verify(ctx): Promise<Facts<"rollback-one-voter">> {
    const raft = await waitForLeader(ctx);
    const voters = raft.peers.filter(({ voter }) => voter).length;
    if (voters === 1 && raft.leader === `${ctx.input.release}-0`) return { voters, leader: raft.leader };
    throw new Refused(
      `Raft has ${voters} voters and the leader ${raft.leader}, expected ${ctx.input.release}-0 as the only voter. OpenBao is available`,
      "F70",
    );
  },
};

const NO_CONTROL = `the program cannot demote the followers to non-voters: autopilot is off, or the token lacks a permission that is listed in ${docsPath("openbao-policy.hcl")}. Nothing was changed`;

async function makeFirstPodLeader(ctx: StepContext): Promise<Membership> {
  const first = `${ctx.input.release}-0`;
  const pods = podNames((await readServerState(ctx)).statefulSet);
  for (let left = STEP_DOWNS; ; left--) {
    const raft = await waitForLeader(ctx);
    if (raft.leader === first) return raft;
    if (left === 0)
      throw new Refused(
        `${first} did not become the leader in ${STEP_DOWNS} elections, so it probably lags behind. OpenBao is available`,
        "F70",
        ["Read the server's log:", kubectl(["logs", first])],
      );
    ctx.log(`${raft.leader} is the leader, and is asked to step down`);
    await stepDown(ctx, pods, raft.leader);
  }
}

/** Demotes all voters except the leader and openbao-0 to non-voters. */
async function demoteOtherVoters(ctx: StepContext, raft: Membership): Promise<void> {
  const health = await memberHealth(raft.bao, raft.token);
  const staying = [raft.leader, `${ctx.input.release}-0`].map((pod) => peerOf(raft.peers, pod));
  const toDemote = raft.peers
    .filter((peer) => peer.voter && !staying.includes(peer))
    .map(({ nodeId }) => nodeId);
  // Demote the unhealthy nodes first. If they were still voters in a smaller cluster, Raft could lose its
  // quorum.
  for (const isUp of [false, true]) {
    const ids = toDemote.filter((id) => (health?.get(id) === true) === isUp);
    if (ids.length > 0) await demoteAndWait(ctx, raft, ids);
  }
}

async function demoteAndWait(ctx: StepContext, raft: Membership, ids: readonly string[]): Promise<void> {
  await demote(raft, ids);
  const what = `autopilot to demote ${ids.join(" and ")} to non-voter`;
  logProgress(ctx, `waiting for ${what}`);
  await until(what, VOTE_SECONDS, async () => {
    const { peers } = await waitForLeader(ctx);
    const left = peers.filter(({ nodeId, voter }) => voter && ids.includes(nodeId));
    return left.length === 0
      ? { value: true }
      : { seen: `Raft still lists ${left.length} of these nodes as voters` };
  });
}

function waitForLeader(ctx: StepContext): Promise<Membership> {
  return until<Membership>("a server to become the leader", VOTE_SECONDS, async () => {
    const value = await readMembership(ctx);
    return value === undefined ? { seen: "no leader" } : { value };
  });
}
