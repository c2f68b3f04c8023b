import { setTimeout as delay } from "node:timers/promises";
import { OpenBaoUnreachable } from "../openbao/openBaoClient.ts";
import { isLeader } from "../openbao/openBaoStatus.ts";
import { startTimeLimit } from "../openbao/quota/rateLimited.ts";
import { Refused, type StepContext } from "../run/step.ts";
import { podNames } from "./serverState.ts";
import { podUids, readStatefulSet } from "./serverPods.ts";
import { baoInPod } from "../openbao/tlsOptions.ts";
import { withRemedy } from "../config/remedy.ts";

/** How long to wait for a Raft election before reporting that there is no active node. */
const ELECTION_SECONDS = 30;

/** Returns the pod that reports itself as the leader, or undefined if none does. Unreachable pods are skipped. */
export async function leaderPod(ctx: StepContext, pods: readonly string[]): Promise<string | undefined> {
  const answers = await Promise.all(
    pods.map(async (pod) => {
      try {
        return (await isLeader(ctx.bao(pod))) ? pod : undefined;
      } catch (error) {
        if (error instanceof OpenBaoUnreachable) return undefined;
        throw error;
      }
    }),
  );
  return answers.find((pod) => pod !== undefined);
}

/** Returns the leader among all pods up to the StatefulSet's replica count, or undefined if there is none. */
export async function currentLeader(ctx: StepContext): Promise<string | undefined> {
  return leaderPod(ctx, podNames(await readStatefulSet(ctx)));
}

/**
 * Returns the leader's pod like `leaderPod`, but keeps polling for a while if there is no leader. An election
 * takes a few seconds and is not an error.
 */
export async function leaderAfterElection(
  ctx: StepContext,
  pods: readonly string[],
): Promise<string | undefined> {
  const hasExpired = startTimeLimit(Math.min(ELECTION_SECONDS, ctx.input.podTimeoutSeconds));
  for (;;) {
    const leader = await leaderPod(ctx, pods);
    if (leader !== undefined || hasExpired()) return leader;
    await delay(200);
  }
}

/**
 * Returns the name of the Raft leader's pod, and waits for an election in progress to finish.
 * @throws Refused if there is no leader (F70)
 */
export async function requireLeader(ctx: StepContext): Promise<string> {
  const leader = await leaderAfterElection(ctx, [...(await podUids(ctx)).keys()]);
  if (leader !== undefined) return leader;
  throw new Refused(
    "there is no leader in the Raft cluster, so nothing was done. Check the logs of the OpenBao servers",
    "F70",
  );
}

/** Returns the error for a cluster in which none of `pods` reports that it is the leader. */
export function noActiveNode({ input }: StepContext, pods: readonly string[]): Error {
  return withRemedy(new Error("no OpenBao pod reports that it is the active node"), [
    "Check the status of each server:",
    ...pods.map((pod) => baoInPod(input, pod, "status")),
  ]);
}
