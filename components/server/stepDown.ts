// Makes the Raft leader step down without failing client requests. For that, no client may reach a standby in
// the meantime.
//
// A standby cannot forward a request during the step-down, and redirects the client to the old leader.
// OpenBao's Go client follows only one redirect, and sends its retries to that same node. The old leader
// responds with 500 until it knows its successor, and then with another redirect until the successor has
// loaded its mounts. The client fails on that second redirect. A client that reached the leader directly has
// not used up its one redirect, and can follow it to the successor.
//
// Narrowing the Service does not move a connection that is already open. Only a restart of the standby does, so the
// callers restart the standbys first where they can.
import { mutatingOpenBao } from "../openbao/openBaoClient.ts";
import { sealStatusIfUp, unexpected } from "../openbao/openBaoStatus.ts";
import { logProgress, type StepContext } from "../run/step.ts";
import type { NextPodFields } from "../run/stepInput.ts";
import { until } from "../run/until.ts";
import { isUnconfirmed, routesToReadyStandbys, untilReady } from "./endpoints.ts";
import { untilLeaderOnly, withLeaderOnly } from "./leaderOnly.ts";
import { joinPod } from "./joining.ts";
import { leaderPod } from "./leader.ts";
import { protectLeaderMemory } from "./leaderMemory.ts";
import { replacePod } from "./podControl.ts";
import { findPod } from "./serverPods.ts";
import { waitForRunning } from "./serverWaits.ts";
import { watchingSetup } from "./watchSetup.ts";

const ELECTION_SECONDS = 60;
const READY_SECONDS = 30;
/** If the same node is still the leader after this many seconds, it has ignored the step-down request. */
const STEP_DOWN_SECONDS = 15;

export interface Election {
  readonly leader: string;
  readonly seconds: number;
}

/**
 * Asks the leader to step down.
 * @returns the new leader, and how long the election took. Raft may elect the same node again
 * @throws Refused if the leader would lose data that it has only in memory
 * @throws KubeError with reason Timeout if no leader is elected
 */
export async function stepDown(ctx: StepContext, pods: readonly string[], leader: string): Promise<Election> {
  const rootToken = await ctx.token();
  await untilSuccessorsAreReady(ctx, pods);
  await protectLeaderMemory(ctx, [leader]);
  return withLeaderOnly(ctx, async () => {
    await untilLeaderOnly(ctx);
    const started = Date.now();
    const reply = await mutatingOpenBao("PUT /v1/sys/step-down", () =>
      ctx.bao(leader).request("PUT", "/v1/sys/step-down", { token: rootToken }),
    );
    if (reply.status !== 204 && reply.status !== 200) throw unexpected(ctx.bao(leader), "step-down", reply);
    const next = await watchingSetup(ctx, () => nextLeader(ctx, pods, leader));
    return { leader: next, seconds: (Date.now() - started) / 1000 };
  });
}

/**
 * Hands the leadership over by restarting the leader, which gives it up when it stops. Unlike a step-down, this never
 * lets the old process run as a standby.
 * @returns the new leader, and the time from the deletion of the pod until that leader was seen
 */
export async function restartLeader(
  ctx: StepContext<NextPodFields>,
  pods: readonly string[],
  leader: string,
): Promise<Election> {
  await untilSuccessorsAreReady(ctx, pods);
  return withLeaderOnly(ctx, async () => {
    await untilLeaderOnly(ctx);
    let started = 0;
    await replacePod(ctx, leader, (await findPod(ctx, leader))?.metadata?.uid ?? "", () => {
      logProgress(ctx, `restarting the leader ${leader}, which still has the config of a single node`);
      started = Date.now();
    });
    const others = pods.filter((pod) => pod !== leader);
    const electedAt = (await leaderPod(ctx, others)) === undefined ? undefined : Date.now();
    // It is unsealed first, because it may be the only server that can lead.
    await waitForRunning(ctx, leader);
    await joinPod(ctx, leader);
    const next = await watchingSetup(ctx, () => nextLeader(ctx, pods));
    return { leader: next, seconds: ((electedAt ?? Date.now()) - started) / 1000 };
  });
}

/** A server that was just unsealed can win the election before its readiness probe lets clients reach it. */
async function untilSuccessorsAreReady(ctx: StepContext, pods: readonly string[]): Promise<void> {
  if (!(await routesToReadyStandbys(ctx))) return;
  const statuses = await Promise.all(pods.map((pod) => sealStatusIfUp(ctx.bao(pod))));
  const unsealed = pods.filter((_, at) => statuses[at]?.sealed === false);
  await untilReady(ctx, unsealed, Math.min(READY_SECONDS, ctx.input.podTimeoutSeconds)).catch(
    (error: unknown) => {
      if (!isUnconfirmed(error)) throw error;
      ctx.log(`requests may fail until the next leader's pod is ready (${error.message})`);
    },
  );
}

/**
 * Waits for the election after a step-down, and returns the leader. That may be the previous leader, if it
 * was re-elected or never stepped down.
 * @throws KubeError with reason Timeout if no leader is elected
 */
function nextLeader(ctx: StepContext, pods: readonly string[], previousLeader?: string): Promise<string> {
  const ignoredAfter = performance.now() + STEP_DOWN_SECONDS * 1000;
  let hasSteppedDown = false;
  return until<string>("the election after the step-down to end", ELECTION_SECONDS, async () => {
    const leader = await leaderPod(ctx, pods);
    if (
      leader !== undefined &&
      leader === previousLeader &&
      !hasSteppedDown &&
      performance.now() < ignoredAfter
    )
      return { seen: `${leader} is still the leader` };
    hasSteppedDown = true;
    return leader === undefined ? { seen: "no active node" } : { value: leader };
  });
}
