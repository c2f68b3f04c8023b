import { setTimeout as delay } from "timers/promises";
import { KubeError, isTransient } from "../cluster/kubeTransport";
import { OpenBaoUnreachable } from "../openbao/openBaoClient";
import { UnexpectedReply } from "../openbao/openBaoStatus";
import { assertMayWait } from "./waitGuard";
import { withRemedy, type Remedy, remedyOf, partsOf } from "../config/remedy";

/**
 * Looks again and again until `look` gives something; for states that have no watch, such as OpenBao's. A look that
 * gets no answer, or a server's error, has seen that, and is no end.
 * @param pauseMs between two looks. @default 200
 * @throws KubeError with reason Timeout that names what was waited for and what was seen last; Refused when somebody ends
 * the pause of a step that needs it.
 */
export async function until<T>(
  what: string,
  timeoutSeconds: number,
  look: () => Promise<{ readonly value: T } | { readonly seen: string }>,
  pauseMs = 200,
): Promise<T> {
  const end = performance.now() + timeoutSeconds * 1000;
  let seen = "nothing yet";
  do {
    assertMayWait();
    const answer = await look().catch(seenFailure);
    if ("value" in answer) return answer.value;
    seen = answer.seen;
    await delay(pauseMs);
  } while (performance.now() < end);
  throw new KubeError(`waited ${timeoutSeconds} s for ${what}; last seen: ${seen}`, 0, "Timeout");
}

/** A `catch` handler for a wait. It rethrows every error, and attaches the remedy if the wait has timed out. */
export function adviseOnTimeout(remedy: Remedy): (error: unknown) => never {
  return (error) => {
    const isTimeout = error instanceof KubeError && error.reason === "Timeout";
    throw isTimeout ? withRemedy(error, [...remedyOf(error), ...partsOf(remedy)]) : error;
  };
}

function seenFailure(error: unknown): { readonly seen: string } {
  // 307: a standby that has not reached its new leader yet sends the client there by itself.
  const serverError = error instanceof UnexpectedReply && (error.status >= 500 || error.status === 307);
  if (!(error instanceof OpenBaoUnreachable) && !serverError && !isTransient(error)) throw error;
  return { seen: (error as Error).message };
}
