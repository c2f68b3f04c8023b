import { Refused, type StepContext } from "../run/step";
import { leaderAfterElection } from "./serverState";
import { podUids } from "./serverPods";
import { baoInPod } from "../openbao/tlsOptions";
import { withRemedy } from "../config/remedy";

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
