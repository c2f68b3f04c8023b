// The core of the failover test: another server takes over, and is asked whether its mounts work. A standby cannot be asked,
// because it forwards the request to the leader.
import { setTimeout as delay } from "node:timers/promises";
import { throwIfStopped } from "../../access/underLease.ts";
import { kubectl } from "../../config/commands.ts";
import { Refused, type Facts, type StepContext } from "../../run/step.ts";
import { untilCaughtUp } from "../../server/catchUp.ts";
import { leaderAfterElection, noActiveNode } from "../../server/leader.ts";
import { stepDown, type Election } from "../../server/stepDown.ts";
import { wasUnsealedTwice } from "../../server/unseal/doubleUnseal.ts";
import { refuseFailedTakeover } from "../../server/watchSetup.ts";
import { brokenMountsRefusal, type BrokenMount } from "../mountRefusal.ts";
import { askLeaderMounts, judgeMounts, requireWorkingLeader, type MountAnswers } from "../mountVerdict.ts";

/**
 * How often the leader is asked to step down. Raft may elect the same node again, for example if the others
 * lag behind or have just stepped down themselves.
 */
const ATTEMPTS = 3;
/**
 * A server that has stepped down does not become active for this long, even if Raft elects it (manualStepDownSleepPeriod),
 * and does not report that. To pass the leadership back sooner would leave all clients without an active node.
 */
const REST_MS = 11_000;

/**
 * @param asked the result of `requireWorkingLeader`
 * @param resign makes the leader give up its leadership
 * @throws Refused if no other node takes over (F70), or if a mount is dead on the new leader (F71)
 */
export async function handOver(
  ctx: StepContext<"accepted">,
  pods: readonly string[],
  asked: MountAnswers,
  resign = (leader: string): Promise<Election> => stepDown(ctx, pods, leader),
): Promise<Facts<"failover-drill">> {
  let before = asked;
  for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
    await untilCaughtUp(ctx, pods);
    const present = await leaderAfterElection(ctx, pods);
    if (present === undefined) throw noActiveNode(ctx, pods);
    if (present !== before.pod) before = await requireWorkingLeader(ctx, pods);
    const { leader, seconds } = await resign(before.pod);
    await refuseFailedTakeover(ctx, leader, seconds);
    const after = leader === before.pod ? before : await askLeaderMounts(ctx, pods);
    if (after.pod !== before.pod) {
      await judgeNewLeader(ctx, pods, before, after);
      return { from: before.pod, to: after.pod, seconds, attempts: attempt };
    }
    ctx.log(`${before.pod} was asked to step down, but was elected leader again`);
  }
  throw await reelectionRefusal(ctx, pods, before.pod);
}

async function judgeNewLeader(
  ctx: StepContext<"accepted">,
  pods: readonly string[],
  before: MountAnswers,
  after: MountAnswers,
): Promise<void> {
  const { broken, warnings } = await judgeMounts(ctx, after, before);
  for (const warning of warnings) ctx.log(warning);
  if (broken.length === 0) return;
  ctx.log(`mounts fail on the new leader ${after.pod}, so it will be asked to step down, too`);
  const last = await handBack(ctx, pods, after, broken);
  const facts = { broken, byFailover: true };
  throw await brokenMountsRefusal(
    ctx,
    servesAll(last, broken)
      ? { ...facts, pod: after.pod, workingLeader: last.pod }
      : { ...facts, pod: last.pod },
  );
}

/**
 * Undoes the harm of the test: leaders step down until one serves the mounts. OpenBao cannot name the successor.
 * @returns the answers of the last leader that was asked
 */
async function handBack(
  ctx: StepContext,
  pods: readonly string[],
  failing: MountAnswers,
  broken: readonly BrokenMount[],
): Promise<MountAnswers> {
  let last = failing;
  try {
    for (let attempt = 1; attempt <= ATTEMPTS && !servesAll(last, broken); attempt++) {
      await delay(REST_MS);
      await untilCaughtUp(ctx, pods);
      await stepDown(ctx, pods, last.pod);
      last = await askLeaderMounts(ctx, pods);
    }
  } catch (error) {
    throwIfStopped(error);
    // The dead mounts are the finding, and this error must not replace it.
    ctx.log(`the leadership could not be passed on: ${(error as Error).message}`);
  }
  return last;
}

function servesAll({ mounts }: MountAnswers, broken: readonly BrokenMount[]): boolean {
  const names = new Set(broken.map(({ name }) => name));
  return mounts.every(({ name, state }) => !names.has(name) || state === "works");
}

async function reelectionRefusal(
  ctx: StepContext,
  pods: readonly string[],
  reelected: string,
): Promise<Refused> {
  const why = `the leader was asked to step down ${ATTEMPTS} times, but ${reelected} was elected again. If that node fails, it is possible that no other node takes over`;
  const remedy = (await wasUnsealedTwice(ctx, reelected, 0))
    ? [
        `The log of ${reelected} says "vault is unsealed" twice: the server got the unseal key twice and cannot hand over its leadership. Restart it:`,
        kubectl(["delete", "pod", reelected]),
        "Wait until all nodes are unsealed.",
      ]
    : [
        "The logs of the other nodes show why they were not elected:",
        ...pods.filter((pod) => pod !== reelected).map((pod) => kubectl(["logs", pod])),
      ];
  return new Refused(why, "F70", remedy);
}
