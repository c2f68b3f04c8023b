import { mutatingOpenBao } from "../openbao/openBaoClient";
import { unexpected } from "../openbao/openBaoStatus";
import type { StepContext } from "../run/step";
import { until } from "../run/until";
import { leaderPod } from "./serverState";

const ELECTION_SECONDS = 60;
/** A leader that still leads after so long has not taken the request. */
const STEP_DOWN_SECONDS = 15;

/**
 * Asks the leader to step down. @returns the node that leads then: Raft may elect the same one again, as when the others lag
 * @throws KubeError with reason Timeout when nobody leads.
 */
export async function stepDown(ctx: StepContext, pods: readonly string[], leader: string): Promise<string> {
  const rootToken = await ctx.token();
  const reply = await mutatingOpenBao("PUT /v1/sys/step-down", () =>
    ctx.bao(leader).request("PUT", "/v1/sys/step-down", { token: rootToken }),
  );
  if (reply.status !== 204 && reply.status !== 200) throw unexpected(ctx.bao(leader), "step-down", reply);
  return nextLeader(ctx, pods, leader);
}

/**
 * The node that leads once the election is over: another, or the same again or still.
 * @throws KubeError with reason Timeout when nobody leads.
 */
function nextLeader(ctx: StepContext, pods: readonly string[], before: string): Promise<string> {
  const deaf = performance.now() + STEP_DOWN_SECONDS * 1000;
  let left = false;
  return until<string>("the election after the step-down to end", ELECTION_SECONDS, async () => {
    const leader = await leaderPod(ctx, pods);
    if (leader === before && !left && performance.now() < deaf) return { seen: `${leader} still leads` };
    left = true;
    return leader === undefined ? { seen: "no active node" } : { value: leader };
  });
}
