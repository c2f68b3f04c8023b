// Before: all nodes are voters, and there is one leader.
// After: the leader has stepped down, another node has taken over within the timeout and serves every mount that worked
// before, and all nodes are still voters. The standbys were restarted first, which has moved their clients to the leader, unless key holders would
// have had to unseal them, or an earlier release has done the cutover. A leader that has run since it was the only Raft node is restarted instead. With a single node, the test is skipped.
import { raftPeers } from "../../openbao/openBaoStatus.ts";
import { withLeaderOnly } from "../../server/leaderOnly.ts";
import { Refused, type Facts, type Step, type StepContext, type Observation } from "../../run/step.ts";
import { leaderAfterElection, leaderPod } from "../../server/leader.ts";
import { readServerState, podNames } from "../../server/serverState.ts";
import { outdatedPods } from "../../server/outdatedPods.ts";
import { restartLeader, stepDown, type Election } from "../../server/stepDown.ts";
import type { NextPodFields } from "../../run/stepInput.ts";
import { podUids } from "../../server/serverPods.ts";
import { waitForUnsealedStatus } from "../../server/serverWaits.ts";
import { until } from "../../run/until.ts";
import { SKIPPED } from "../../run/stepEvents.ts";
import { requireWorkingLeader } from "../mountVerdict.ts";
import { handOver } from "./handOver.ts";
import { moveClientsToLeader } from "./moveClientsToLeader.ts";
import { resultOf } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "failover-drill": {
      file: "failoverDrill";
      facts: {
        from: string;
        to: string;
        seconds: number;
        attempts: number;
        leader: string;
        voters: number;
        clusterId: string;
        restartedPods: PodIdentities;
      };
    };
  }
}

const VOTERS_SECONDS = 60;

const READS = ["nextPodWaived", "nextStartWaived", "standbyReads", "accepted"] as const;

export const failoverDrill: Step<"failover-drill", typeof READS, Facts<"failover-drill">> = {
  id: "failover-drill",
  reads: READS,
  needsPause: true,

  async observe(ctx): Promise<Observation<"failover-drill">> {
    const done = await resultOf(ctx, "failover-drill");
    // Run the test again if it was skipped for a single node, and followers have been added since.
    const hasGrown = done?.observed.voters === 1 && ctx.input.replicas > 1;
    if (done !== undefined && !hasGrown) return { state: "done", observed: done.observed };
    const { statefulSet } = await readServerState(ctx);
    const leader = await leaderAfterElection(ctx, podNames(statefulSet));
    if (leader === undefined)
      return { state: "refuse", hazard: "F70", why: "no pod reports that it is the active node" };
    return { state: "todo", observed: { leader } };
  },

  async act(ctx): Promise<Facts<"failover-drill">> {
    const pods = podNames((await readServerState(ctx)).statefulSet);
    if (ctx.input.replicas === 1) {
      ctx.log(
        "skipping the failover test: there is only one node, so no other node could take over",
        [],
        SKIPPED,
      );
      return {};
    }
    // An earlier run may have left a follower as the leader, and a step-down would hide its dead mounts.
    const asked = await requireWorkingLeader(ctx, pods);
    return withLeaderOnly(ctx, async () => {
      const standbys = await moveClientsToLeader(ctx);
      const before = await podUids(ctx);
      const facts = await handOver(ctx, pods, asked, (leader) => resign(ctx, pods, leader));
      const leaders = [...(await podUids(ctx))].filter(([pod, identity]) => before.get(pod) !== identity);
      return { ...facts, restartedPods: { ...standbys, ...Object.fromEntries(leaders) } };
    });
  },

  async verify(ctx, drill): Promise<Facts<"failover-drill">> {
    const pods = podNames((await readServerState(ctx)).statefulSet);
    const rootToken = await ctx.token();
    const voters = await until("all nodes to be voters after the drill", VOTERS_SECONDS, async () => {
      const leader = await leaderPod(ctx, pods);
      if (leader === undefined) return { seen: "no active node" };
      const count = (await raftPeers(ctx.bao(leader), rootToken)).filter((peer) => peer.voter).length;
      return count === ctx.input.replicas ? { value: count } : { seen: `${count} voters` };
    });
    const ids = new Set(
      await Promise.all(pods.map(async (pod) => (await waitForUnsealedStatus(ctx, pod)).clusterId)),
    );
    if (ids.size !== 1)
      throw new Refused(`${ids.size} cluster ids were found after the drill, expected one`, "I28");
    return { ...drill, voters, clusterId: [...ids][0] };
  },
};

/**
 * A leader that has run since it was the only Raft node must not become a standby. It would answer reads with old data,
 * and might keep the label of the active server.
 */
async function resign(
  ctx: StepContext<NextPodFields>,
  pods: readonly string[],
  leader: string,
): Promise<Election> {
  const hasOldConfig = ctx.input.method.keepsStore && (await outdatedPods(ctx)).includes(leader);
  return (hasOldConfig ? restartLeader : stepDown)(ctx, pods, leader);
}
