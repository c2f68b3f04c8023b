// Waits for Raft followers to catch up with the leader. A follower is unsealed as soon as the leader has sent
// it `core/keyring`, long before it has the rest of the data. If it is restarted before `core/raft/tls` has
// arrived, it never starts again (see stuckFollowerLog.ts). A follower that lags behind also cannot win an
// election. So the followers must have caught up before any node is restarted, and before the leader steps
// down.
import { appliedIndex, unexpected } from "../openbao/openBaoStatus.ts";
import type { StepContext } from "../run/step.ts";
import { until } from "../run/until.ts";
import { untilServer } from "./crashLog.ts";
import { currentLeader } from "./leader.ts";

/**
 * Waits until each of `pods` has applied the Raft index that the leader had applied when the wait began. Clients keep
 * writing, so the follower may never have the leader's very latest index.
 * @param assertAlive is called before each poll, and throws to end the wait. @default nothing ends it early
 * @throws KubeError with reason Timeout
 */
export async function untilCaughtUp(
  ctx: StepContext,
  pods: readonly string[],
  assertAlive: () => Promise<void> = () => Promise.resolve(),
): Promise<void> {
  let target: number | undefined;
  for (const pod of pods) {
    const what = `${pod} to catch up with the leader's Raft log`;
    await untilServer(ctx, pod, what, ctx.input.podTimeoutSeconds, async () => {
      await assertAlive();
      target ??= await leaderIndex(ctx);
      if (target === undefined) return { seen: "there is no leader" };
      const applied = await appliedIndex(ctx.bao(pod));
      if (applied === undefined) return { seen: `${pod} is sealed` };
      return applied >= target
        ? { value: true }
        : { seen: `${pod} has applied index ${applied} of ${target}` };
    });
  }
}

/**
 * Adds entries to the leader's Raft log. While no client writes, a follower that is cut off has the leader's index,
 * too, and autopilot cannot judge it during an upgrade. A wrapped response is a write that needs no further
 * permission, and that OpenBao removes by itself.
 */
export async function advanceRaftLog(ctx: StepContext): Promise<void> {
  const call = { token: await ctx.token(), wrapSeconds: 10 };
  await until("the leader to accept a write", ctx.input.podTimeoutSeconds, async () => {
    const leader = await currentLeader(ctx);
    if (leader === undefined) return { seen: "there is no leader" };
    const reply = await ctx.bao(leader).request("GET", "/v1/sys/storage/raft/configuration", call);
    if (reply.status !== 200) throw unexpected(ctx.bao(leader), "a wrapped response", reply);
    return { value: true };
  });
}

async function leaderIndex(ctx: StepContext): Promise<number | undefined> {
  const leader = await currentLeader(ctx);
  return leader === undefined ? undefined : appliedIndex(ctx.bao(leader));
}
