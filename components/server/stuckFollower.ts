// Reports a follower that hangs because it was restarted before it had received all data. stuckFollowerLog.ts
// explains that state.
import { KubeError } from "../cluster/kubeClient.ts";
import { bao, kubectl } from "../config/commands.ts";
import type { Remedy } from "../config/remedy.ts";
import { peerOf, raftPeers, sealStatusIfUp } from "../openbao/openBaoStatus.ts";
import { Refused, type StepContext } from "../run/step.ts";
import { currentLeader } from "./leader.ts";
import { logShowsStuckFollower } from "./stuckFollowerLog.ts";
import { readServerLog } from "./serverPods.ts";

const LOG_BYTES = 1024 * 1024;

export class StuckFollower extends Refused {
  readonly pod: string;

  constructor(pod: string, remedy: Remedy) {
    super(
      `${pod} was restarted before it had received all data from the leader. Its copy lacks Raft's TLS keyring, so OpenBao hangs whenever it is unsealed. The unseal key is not the cause, and another restart does not help`,
      "F42",
      remedy,
    );
    this.pod = pod;
  }
}

/**
 * Checks the log of a server that does not respond.
 * @throws StuckFollower if the log shows that the server is a follower that hangs after an early restart
 */
export async function assertNotStuck(ctx: StepContext, pod: string): Promise<void> {
  if (logShowsStuckFollower(await serverLog(ctx, pod))) throw new StuckFollower(pod, await remedy(ctx, pod));
}

/**
 * Runs a wait for the server in `pod`.
 * @throws StuckFollower in place of the timeout error, if the server is a follower that hangs after an early
 * restart
 */
export async function explainingStuck<T>(ctx: StepContext, pod: string, wait: () => Promise<T>): Promise<T> {
  try {
    return await wait();
  } catch (error) {
    const isTimeout = error instanceof KubeError && error.reason === "Timeout";
    if (isTimeout && (await sealStatusIfUp(ctx.bao(pod)).catch(() => null)) === undefined)
      await assertNotStuck(ctx, pod);
    throw error;
  }
}

/**
 * Reads the log of the running server container, or of the last one if a probe or a hook has killed it.
 * Returns an empty string if there is no log.
 */
async function serverLog(ctx: StepContext, pod: string): Promise<string> {
  try {
    return await readServerLog(ctx, pod, { limitBytes: String(LOG_BYTES) });
  } catch (error) {
    if (error instanceof KubeError) return "";
    throw error;
  }
}

/**
 * Returns the instructions for repairing a stuck follower, which must rejoin with an empty store. That is
 * only safe while another node is the leader. The volume of the first pod must not be deleted, because it may
 * contain the old store.
 */
async function remedy(ctx: StepContext, pod: string): Promise<Remedy> {
  const leader = await currentLeader(ctx);
  if (leader === undefined)
    return "Do not delete any volume while there is no leader. Start and unseal the other nodes first.";
  if (pod === `${ctx.input.release}-0`)
    return `Do not delete the volume of ${pod}, which may contain the old storage. Stop the pod, and move vault.db and the folder raft on its volume into another folder. It then joins again.`;
  const nodeId = peerOf(await raftPeers(ctx.bao(leader), await ctx.token()), pod)?.nodeId ?? pod;
  return [
    ...(nodeId === pod
      ? []
      : [
          `${pod} will get a new node id, so remove the old one from the Raft cluster:`,
          bao("operator", "raft", "remove-peer", nodeId),
        ]),
    `${leader} is the leader and has all data, and the volume of ${pod} has only a part of it. Give ${pod} an empty volume, so that it joins again:`,
    kubectl(["delete", "pvc", `data-${pod}`, "--wait=false"]),
    kubectl(["delete", "pod", pod]),
  ];
}
