// Waits for each phase of a server's start: its pod is scheduled, and it runs, responds, is unsealed and is
// active.
import { health, sealStatusIfUp, type SealStatus } from "../openbao/openBaoStatus.ts";
import { recordedUnsealMethod, type UnsealMethod } from "../openbao/keys/unsealMethod.ts";
import type { StepContext } from "../run/step.ts";
import { untilServer, withServerLog } from "./crashLog.ts";
import { podsPath } from "../cluster/paths.ts";
import { baoInPod } from "../openbao/tlsOptions.ts";
import { adviseOnTimeout } from "../run/until.ts";
import { isScheduled, isServerRunning, serverRestartCount, type ServerPod } from "./serverPods.ts";
import { readState } from "../run/state/readState.ts";

/**
 * The status text for a server with auto-unseal that does not respond. If its packets to the KMS are dropped,
 * such a server hangs for minutes before it exits.
 */
export const NO_ANSWER_WITH_AUTO_UNSEAL =
  "no answer. A server with auto-unseal does not answer until it has reached its auto-unseal key";

/**
 * Waits until the pod is scheduled on a node and is not terminating. It does not wait for the phase Running,
 * because a slow postStart hook keeps the pod Pending while a port-forward can already reach the server.
 */
export function waitForPod(ctx: StepContext, pod: string): Promise<ServerPod | undefined> {
  return withServerLog(ctx, pod, () =>
    ctx.kube.waitFor<ServerPod>(podsPath(ctx.input.namespace), pod, isScheduled, {
      what: `pod ${pod} to be placed on a node`,
      timeoutSeconds: ctx.input.podTimeoutSeconds,
    }),
  );
}

/**
 * Waits until the kubelet reports that the server container is running. A follower must reach this state
 * before it is unsealed. Until then its name is not in DNS, so the leader cannot reach it, and every unseal
 * key sent to it is wasted. With a slow postStart hook, this was seen as two minutes of HTTP 500.
 * @param maxRestarts also ends the wait once the server's restart count reaches this number. @default no
 * limit
 */
export function waitForRunning(
  ctx: StepContext,
  pod: string,
  maxRestarts = Infinity,
): Promise<ServerPod | undefined> {
  const running = (seen: ServerPod | undefined) =>
    isServerRunning(seen) || serverRestartCount(seen) >= maxRestarts;
  return withServerLog(ctx, pod, () =>
    ctx.kube.waitFor<ServerPod>(podsPath(ctx.input.namespace), pod, running, {
      what: `pod ${pod} to run`,
      timeoutSeconds: ctx.input.podTimeoutSeconds,
    }),
  );
}

/**
 * Waits, up to the pod timeout, until the server in `pod` responds, and returns its seal status.
 * @throws KubeError with reason Timeout.
 */
export function waitForSealStatus(ctx: StepContext, pod: string): Promise<SealStatus> {
  let method: UnsealMethod | undefined;
  return untilServer<SealStatus>(ctx, pod, `${pod} to answer`, ctx.input.podTimeoutSeconds, async () => {
    const seen = await sealStatusIfUp(ctx.bao(pod));
    if (seen !== undefined) return { value: seen };
    method ??= recordedUnsealMethod(ctx.input.unseal, await readState(ctx));
    return { seen: method === "itself" ? NO_ANSWER_WITH_AUTO_UNSEAL : "no answer" };
  });
}

/**
 * Waits until the server in `pod` is unsealed, and returns its seal status. A restarted server is sealed for
 * a while, and the status of a sealed server has no cluster id.
 * @throws KubeError with reason Timeout.
 */
export function waitForUnsealedStatus(ctx: StepContext, pod: string): Promise<SealStatus> {
  const byHand = [
    "If the server is sealed and no hook unseals it, unseal it by hand:",
    baoInPod(ctx.input, pod, "operator", "unseal"),
  ];
  return untilServer<SealStatus>(
    ctx,
    pod,
    `${pod} to be unsealed by its postStart hook`,
    ctx.input.podTimeoutSeconds,
    async () => {
      const seen = await sealStatusIfUp(ctx.bao(pod));
      if (seen === undefined) return { seen: "no answer" };
      return seen.sealed ? { seen: "sealed" } : { value: seen };
    },
  ).catch(adviseOnTimeout(byHand));
}

/**
 * Waits until the server in `pod` is the active node.
 * @param what how the timeout message refers to the server. @default the pod's name
 */
export async function waitUntilActive(ctx: StepContext, pod: string, what = pod): Promise<void> {
  await untilServer(ctx, pod, `${what} to be active`, ctx.input.podTimeoutSeconds, async () => {
    const code = await health(ctx.bao(pod));
    return code === 200 ? { value: true } : { seen: `sys/health ${code}` };
  });
}
