// Brings up the two followers that become voters together. Neither has a vote meanwhile, so their waits can
// overlap: the first one restarts and serves its probation while the second one starts
// (docs/adr/0011-followers-vote-last.md).
import type { StepContext } from "../../run/step.ts";
import { waitForPod } from "../../server/serverWaits.ts";
import { beginTestRestart, finishTestRestart, joinFollower, startFollower, untilRunning } from "./bringUp.ts";
import { readUptime, type Uptime } from "./probation.ts";
import { checkSealedFollower, type SealedFollower } from "./sealedFollower.ts";

export interface BroughtUp {
  /** Since when each follower has been seen unsealed, by the name of its pod. */
  readonly uptimes: ReadonlyMap<string, Uptime>;
  /** The pods that have passed a test restart. */
  readonly restarted: readonly string[];
  /** Undefined unless the first follower was added. */
  readonly sealedFollower: SealedFollower | undefined;
}

/** Returns true if this follower makes the number of nodes odd again. Followers become voters in pairs. */
export function endsPair(ordinal: number): boolean {
  return ordinal % 2 === 0;
}

/**
 * Brings up followers until each is an unsealed member with all data. If the last one begins a pair, its test
 * restart is left to the step of the next follower.
 * @param ordinals in ascending order
 * @param onPod is called with the pod that the following waits are for
 */
export async function bringUpInPairs(
  ctx: StepContext,
  ordinals: readonly number[],
  onPod: (pod: string) => void,
): Promise<BroughtUp> {
  const uptimes = new Map<string, Uptime>();
  const restarted: string[] = [];
  let sealedFollower: SealedFollower | undefined;
  let toRestart: string[] = [];
  for (const ordinal of ordinals) {
    const pod = `${ctx.input.release}-${ordinal}`;
    onPod(pod);
    const wasAddedBefore = await startFollower(ctx, ordinal);
    // A StatefulSet with policy OrderedReady creates no pod while a lower one is down, so this pod has to
    // exist before the previous one is stopped.
    if (toRestart.length > 0) await waitForPod(ctx, pod);
    for (const previous of toRestart) await beginTestRestart(ctx, previous);
    await untilRunning(ctx, pod);
    if (ordinal === 1 && !wasAddedBefore) sealedFollower = await checkSealedFollower(ctx, pod);
    const needsRestart = await joinFollower(ctx, ordinal, wasAddedBefore);
    uptimes.set(pod, await readUptime(ctx, pod));
    const restarting = needsRestart && endsPair(ordinal) ? [...toRestart, pod] : toRestart;
    if (restarting.includes(pod)) await beginTestRestart(ctx, pod);
    for (const one of restarting) {
      onPod(one);
      await finishTestRestart(ctx, one);
      uptimes.set(one, await readUptime(ctx, one));
      restarted.push(one);
    }
    toRestart = needsRestart && !endsPair(ordinal) ? [pod] : [];
  }
  return { uptimes, restarted, sealedFollower };
}
