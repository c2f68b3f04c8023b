// Avoids and detects a follower that was unsealed twice. A joining follower accepts every unseal key that it
// receives in the second before its data arrives. It starts up once for each key, and then runs two loops
// that compete for leadership. If one loop makes it the leader, it answers every step-down request with
// "already queued", and does not hand over the leadership when it is stopped (seen with OpenBao 2.4.0:
// unsealWithRaft in vault/core.go).
import { KubeError } from "../../cluster/kubeClient.ts";
import { sealStatusIfUp } from "../../openbao/openBaoStatus.ts";
import type { StepContext } from "../../run/step.ts";
import { until } from "../../run/until.ts";
import { amount } from "../../text/text.ts";
import { readServerLog } from "../serverPods.ts";

/**
 * How long to wait for the postStart hook to unseal a follower. The hook's key takes effect within a second
 * or two after the data has arrived.
 */
const HOOK_SECONDS = 10;
/**
 * How long to watch the log for a second unseal. If there is one, it follows within a second of the first.
 */
const SECOND_START_SECONDS = 3;
const LOG_BYTES = 4 * 1024 * 1024;
/**
 * The line that the server logs for each successful unseal. "entering standby mode" cannot be used, because
 * OpenBao 2.5.5 and later also log it after each step-down. The module prefix is left out, because a JSON log
 * has it in a separate field.
 */
const UNSEALED_LINE = "vault is unsealed";

/**
 * Counts the successful unseals in the log of one server process. Returns 0 if the log level hides INFO
 * messages.
 */
export function countUnseals(log: string): number {
  return log.split(UNSEALED_LINE).length - 1;
}

/**
 * Waits briefly, and returns true if the pod is unsealed without this program, most likely by its postStart
 * hook. This program must then not send the key a second time.
 */
export async function isUnsealedByHook(
  ctx: StepContext,
  pod: string,
  seconds = HOOK_SECONDS,
): Promise<boolean> {
  const pollUnsealed = async () =>
    (await sealStatusIfUp(ctx.bao(pod)))?.sealed === false ? { value: true } : { seen: "sealed" };
  try {
    await until(`${pod} to be unsealed by its postStart hook`, seconds, pollUnsealed);
    return true;
  } catch (error) {
    if (error instanceof KubeError && error.reason === "Timeout") return false;
    throw error;
  }
}

/**
 * Returns true if the pod's log shows that its server was unsealed twice. This cannot be detected if the log
 * level hides INFO messages.
 */
export async function wasUnsealedTwice(
  ctx: StepContext,
  pod: string,
  seconds = SECOND_START_SECONDS,
): Promise<boolean> {
  const twice = async () => {
    const starts = countUnseals(await readServerLog(ctx, pod, { limitBytes: String(LOG_BYTES) }));
    return starts > 1 ? { value: true } : { seen: amount(starts, "start") };
  };
  try {
    await until(`a second start of ${pod}`, seconds, twice);
    return true;
  } catch (error) {
    if (error instanceof KubeError) return false;
    throw error;
  }
}
