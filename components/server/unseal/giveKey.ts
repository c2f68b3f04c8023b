import type { UnsealKey } from "../../openbao/keys/keySecret.ts";
import type { OpenBao } from "../../openbao/openBaoClient.ts";
import { sealStatusIfUp, unseal, UnexpectedReply } from "../../openbao/openBaoStatus.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { untilServer } from "../crashLog.ts";
import { keyPlaceNoun, addRightKey } from "../../openbao/keys/keySource.ts";
import { throwIfStopped } from "../../access/underLease.ts";

/**
 * How long this program keeps trying to unseal a server with the key from the key Secret. A server can be
 * slow to respond, because it loads its store first. A lower podTimeoutSeconds in the config shortens this
 * time. Key holders have unsealTimeoutSeconds instead (see keyHolders.ts).
 */
const GIVE_KEY_SECONDS = 120;
/**
 * How many times the server must reject the key before the key counts as wrong. A correct key can be rejected
 * if the request collides with one from the postStart hook.
 */
const MAX_REJECTIONS = 3;

/** The code of the refusal for an unseal key that the server rejects. */
export const WRONG_KEY = "F24";

/**
 * How long to wait before sending the unseal key to a joining follower again. doubleUnseal.ts explains why a
 * second key is harmful.
 */
export const JOINING_SECONDS = 30;

/**
 * Sends the unseal key until the pod is unsealed. Success is determined from the server's seal status and not
 * from the response, because the user's postStart hook may send the same key at the same moment, and one of
 * the two requests then fails (seen with 2.4.0: HTTP 500 "invalid key size 0").
 * @param more.key a key that the caller has already checked. Pass it because the Secret may change at any
 * time. @default the key in the key Secret
 * @param more.againAfter how many seconds to wait before resending a key that was not rejected. @default 0
 * @param more.migrate unseal with the migrate option, for a seal migration. @default false
 * @throws Refused if the server rejects the key (F24), or KubeError with reason Timeout
 */
export async function unsealPod(
  ctx: StepContext,
  pod: string,
  {
    key,
    againAfter = 0,
    migrate = false,
  }: { readonly key?: UnsealKey; readonly againAfter?: number; readonly migrate?: boolean } = {},
): Promise<void> {
  const unsealKey = key ?? (await ctx.keys());
  let rejected = 0;
  let lastError = "no error";
  let next = 0;
  const seconds = Math.min(GIVE_KEY_SECONDS, ctx.input.podTimeoutSeconds);
  await untilServer(ctx, pod, `${pod} to be unsealed`, seconds, async () => {
    let wrong = false;
    if (performance.now() >= next) {
      try {
        await sendUnsealKey(ctx.bao(pod), unsealKey, migrate);
        lastError = "no error";
      } catch (error) {
        throwIfStopped(error);
        lastError = error instanceof Error ? error.message : String(error);
        wrong = error instanceof UnexpectedReply && error.status === 400;
      }
      // Unless the key was rejected, wait before resending it. The server may have accepted the key even if
      // its response was lost.
      if (!wrong) next = performance.now() + againAfter * 1000;
    }
    const status = await sealStatusIfUp(ctx.bao(pod));
    if (status?.sealed === false) return { value: true };
    if (wrong && ++rejected === MAX_REJECTIONS) {
      throw new Refused(
        `the key in the key ${keyPlaceNoun(ctx.input)} does not unseal ${pod} (${lastError}). Nothing is lost, because a wrong key changes nothing on the volume. ${addRightKey(ctx.input)}`,
        WRONG_KEY,
      );
    }
    return { seen: `still sealed; ${lastError}` };
  });
}

/**
 * Sends the unseal key, or sends key shares one by one until the threshold is reached.
 * @throws UnexpectedReply if the server rejects a key
 */
export async function sendUnsealKey(
  bao: OpenBao,
  { unsealKey, shares = [unsealKey] }: Pick<UnsealKey, "unsealKey" | "shares">,
  migrate = false,
): Promise<void> {
  for (const share of shares) {
    const { sealed, progress } = await unseal(bao, share, migrate);
    // A progress of 0 means that the threshold was reached, although the server may still be sealed for a
    // moment. Another share would begin a new unseal attempt.
    if (!sealed || progress === 0) return;
  }
}
