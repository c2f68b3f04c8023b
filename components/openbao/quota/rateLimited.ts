// Recognises a request that one of OpenBao's rate limit quotas has rejected, and repeats it. OpenBao applies a
// quota before it handles the request, so even a request that changes something is safe to repeat.
import { setTimeout as delay } from "node:timers/promises";
import { docsPath } from "../../config/commands.ts";
import type { RemedyPart } from "../../config/remedy.ts";
import { connectedTime } from "../../cluster/link/linkWatch.ts";

const FIRST_PAUSE_MS = 250;
const LONGEST_PAUSE_MS = 2_000;
/** The most that a time limit is extended by, because of the time that requests have waited for a quota. */
const MAX_EXTENSION_MS = 600_000;

/** How long this process has waited for quotas, and when its last pause ended. Overlapping pauses count once. */
const waited = { ms: 0, until: 0 };

export const RATE_LIMIT_REMEDY: readonly RemedyPart[] = [
  "The server is running, and needs no restart. OpenBao counts requests by client address, and all port-forwards and commands inside a pod share one address.",
  `Stop other tools that connect in these ways, and wait until the quota's interval and block_interval have passed. If that does not help, raise the quota as ${docsPath("troubleshooting.md#a-rate-limit-quota")} describes.`,
];

/** Thrown when a quota still rejects a request at the end of the time that the request may wait. */
export class RateLimited extends Error {
  override readonly name = "RateLimited";
  readonly remedy = RATE_LIMIT_REMEDY;

  constructor(where: string) {
    super(`a rate limit quota of OpenBao rejects this program's requests to ${where} (HTTP 429)`);
  }
}

export interface QuotaWait {
  /** How long a rejected request is repeated, in milliseconds. */
  readonly limitMs: number;
  /** Is awaited before each repetition, and may throw to end the wait. */
  readonly beforeRetry?: () => void | Promise<void>;
}

/**
 * Calls `send` again for as long as it throws RateLimited, up to the shortest limit of `waits`. It polls,
 * because OpenBao sends no Retry-After header by default, and a request during a block does not prolong it.
 */
export async function waitOutQuota<T>(waits: readonly QuotaWait[], send: () => Promise<T>): Promise<T> {
  const end = performance.now() + Math.min(...waits.map(({ limitMs }) => limitMs));
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(2 * pauseMs, LONGEST_PAUSE_MS)) {
    try {
      return await send();
    } catch (error) {
      const leftMs = end - performance.now();
      if (!(error instanceof RateLimited) || leftMs < FIRST_PAUSE_MS) throw error;
      await pauseForQuota(Math.min(pauseMs, leftMs));
    }
    for (const { beforeRetry } of waits) await beforeRetry?.();
  }
}

/** Waits, without using up the limits of `startTimeLimit`. */
export async function pauseForQuota(ms: number): Promise<void> {
  const started = performance.now();
  await delay(ms);
  const now = performance.now();
  waited.ms += now - Math.max(started, waited.until);
  waited.until = now;
}

/**
 * Starts a time limit for polling a server, and returns a function that tells whether it has expired. Time
 * spent waiting for a quota does not count, or a quota would look like a failed election or a slow follower.
 */
export function startTimeLimit(seconds: number): () => boolean {
  const end = connectedTime() + seconds * 1000;
  const waitedBefore = waited.ms;
  return () => connectedTime() >= end + Math.min(MAX_EXTENSION_MS, waited.ms - waitedBefore);
}
