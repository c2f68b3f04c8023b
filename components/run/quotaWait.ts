import type { QuotaWait } from "../openbao/quota/rateLimited.ts";
import type { StepContext } from "./step.ts";
import { assertNotAborted } from "./waitGuard.ts";

const LOG_EVERY_MS = 60_000;

/** Returns how a step waits, and says so, when a rate limit quota rejects one of its requests to `pod`. */
export function quotaWaitOf(ctx: StepContext, pod: string): QuotaWait {
  const seconds = ctx.input.podTimeoutSeconds;
  let loggedAt = -Infinity;
  return {
    limitMs: seconds * 1000,
    beforeRetry() {
      assertNotAborted();
      if (performance.now() - loggedAt < LOG_EVERY_MS) return;
      loggedAt = performance.now();
      ctx.log(
        `a rate limit quota has rejected a request to ${pod}, so the request is repeated for up to ${seconds} s`,
      );
    },
  };
}
