import { setTimeout as delay } from "timers/promises";
import { KubeError, isTransient } from "../cluster/kubeTransport.ts";
import { OpenBaoUnreachable } from "../openbao/openBaoClient.ts";
import { UnexpectedReply } from "../openbao/openBaoStatus.ts";
import { startTimeLimit } from "../openbao/quota/rateLimited.ts";
import { assertNotAborted } from "./waitGuard.ts";
import { withRemedy, type Remedy, remedyOf, partsOf } from "../config/remedy.ts";

/**
 * Calls `poll` until it returns a value. It is meant for state that cannot be watched, such as OpenBao's. If
 * a poll gets no response or a server error, the error is remembered for the timeout message, and polling
 * continues.
 * @param pauseMs the delay between two polls, 200 by default
 * @throws KubeError with reason Timeout, which names what was waited for and what was seen last
 * @throws Refused if the step needs the release to stay paused, and somebody resumes it
 */
export async function until<T>(
  what: string,
  timeoutSeconds: number,
  poll: () => Promise<{ readonly value: T } | { readonly seen: string }>,
  pauseMs = 200,
): Promise<T> {
  const hasExpired = startTimeLimit(timeoutSeconds);
  let seen = "nothing yet";
  do {
    assertNotAborted();
    const answer = await poll().catch(describeTransientError);
    if ("value" in answer) return answer.value;
    seen = answer.seen;
    await delay(pauseMs);
  } while (!hasExpired());
  throw new KubeError(`waited ${timeoutSeconds} s for ${what}; last seen: ${seen}`, 0, "Timeout");
}

/** A `catch` handler for a wait. It rethrows every error, and attaches the remedy if the wait has timed out. */
export function adviseOnTimeout(remedy: Remedy): (error: unknown) => never {
  return (error) => {
    const isTimeout = error instanceof KubeError && error.reason === "Timeout";
    throw isTimeout ? withRemedy(error, [...remedyOf(error), ...partsOf(remedy)]) : error;
  };
}

/**
 * Ends a step whose wait for the user has reached its time limit. Nothing has gone wrong, and the next run
 * continues the wait. The step still exits like any other that timed out, so that Pulumi stops.
 */
export class StillWaiting extends KubeError {
  constructor(message: string) {
    super(message, 0, "Timeout");
  }
}

/** A `catch` handler like `adviseOnTimeout`, for a wait for the user. It turns a timeout into `StillWaiting`. */
export function keepWaiting(remedy: Remedy): (error: unknown) => never {
  return (error) => {
    const isTimeout = error instanceof KubeError && error.reason === "Timeout";
    throw isTimeout ? withRemedy(new StillWaiting(error.message), remedy) : error;
  };
}

function describeTransientError(error: unknown): { readonly seen: string } {
  // Status 307 is temporary, too: a standby that has not connected to its new leader yet redirects the client
  // to it.
  const serverError = error instanceof UnexpectedReply && (error.status >= 500 || error.status === 307);
  if (!(error instanceof OpenBaoUnreachable) && !serverError && !isTransient(error)) throw error;
  return { seen: (error as Error).message };
}
