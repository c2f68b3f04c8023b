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
import { mutatingOpenBao } from "../openbao/openBaoClient";
import { sealStatusIfUp, unexpected } from "../openbao/openBaoStatus";
import type { StepContext } from "../run/step";
import { until } from "../run/until";
import { isUnconfirmed, routesToReadyStandbys, untilReady } from "./endpoints";
import { untilLeaderOnly, withLeaderOnly } from "./leaderOnly";
import { leaderPod } from "./leader";
import { watchingSetup } from "./watchSetup";

const ELECTION_SECONDS = 60;
const READY_SECONDS = 30;
/** If the same node is still the leader after this many seconds, it has ignored the step-down request. */
const STEP_DOWN_SECONDS = 15;

/**
 * Asks the leader to step down.
 * @returns the new leader, and how long the election took. Raft may elect the same node again
 * @throws KubeError with reason Timeout if no leader is elected
 */
export async function stepDown(
  ctx: StepContext,
  pods: readonly string[],
  leader: string,
): Promise<{ readonly leader: string; readonly seconds: number }> {
  const rootToken = await ctx.token();
  await untilSuccessorsAreReady(ctx, pods);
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
function nextLeader(ctx: StepContext, pods: readonly string[], previousLeader: string): Promise<string> {
  const ignoredAfter = performance.now() + STEP_DOWN_SECONDS * 1000;
  let hasSteppedDown = false;
  return until<string>("the election after the step-down to end", ELECTION_SECONDS, async () => {
    const leader = await leaderPod(ctx, pods);
    if (leader === previousLeader && !hasSteppedDown && performance.now() < ignoredAfter)
      return { seen: `${leader} is still the leader` };
    hasSteppedDown = true;
    return leader === undefined ? { seen: "no active node" } : { value: leader };
  });
}
