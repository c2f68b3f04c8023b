// Waits for a busy API server as client-go does (rest/with_retry.go).
import { AsyncLocalStorage } from "node:async_hooks";
import { setTimeout as delay } from "node:timers/promises";
import { changesNothing, KubeError, type ApiCall } from "../kubeTransport.ts";

const RETRIES = 10;
const LONGEST_WAIT_MS = 60_000;

const writeChecks = new AsyncLocalStorage<() => Promise<void>>();
/** For how long at least one request of this process has been told to wait, and when the last such wait ends. */
const throttling = { totalMs: 0, endsAt: 0 };

/** Calls `check` before the write, and again whenever the write has had to wait. */
export async function writeAfterCheck<T>(check: () => Promise<void>, write: () => Promise<T>): Promise<T> {
  await check();
  return writeChecks.run(check, write);
}

/**
 * Repeats a request up to ten times while its response has the header Retry-After.
 * @param closed ends a wait, which then throws the last response's error
 */
export async function followRetryAfter<T>(
  call: ApiCall,
  closed: AbortSignal,
  send: () => Promise<T>,
): Promise<T> {
  for (let retries = 0; ; retries++) {
    try {
      return await send();
    } catch (error) {
      if (!asksToWait(error) || retries === RETRIES) throw error;
      const ms = Math.min(error.retryAfterSeconds * 1000, LONGEST_WAIT_MS);
      recordWait(ms);
      const signal = AbortSignal.any([closed, ...(call.signal ? [call.signal] : [])]);
      await delay(ms, undefined, { signal }).catch(() => Promise.reject(error));
    }
    // The check itself may have to wait for a renewal of the Lease.
    if (!changesNothing(call) && !call.path.startsWith("/apis/coordination.k8s.io/"))
      await writeChecks.getStore()?.();
  }
}

export function asksToWait(error: unknown): error is KubeError & { retryAfterSeconds: number } {
  return error instanceof KubeError && error.retryAfterSeconds !== undefined;
}

function recordWait(ms: number): void {
  const now = performance.now();
  throttling.totalMs += Math.max(0, now + ms - Math.max(now, throttling.endsAt));
  throttling.endsAt = Math.max(now + ms, throttling.endsAt);
}

/**
 * Like `setTimeout`, but the waits that the API server asks for do not count, up to what one request can be asked to wait.
 * @returns a function that cancels the timeout
 */
export function setReadTimeout(onTimeout: () => void, ms: number): () => void {
  let counted = throttling.totalMs;
  const most = counted + RETRIES * LONGEST_WAIT_MS;
  let timer = setTimeout(function expire() {
    const more = Math.min(throttling.totalMs, most) - counted;
    if (more < 1) return onTimeout();
    counted += more;
    timer = setTimeout(expire, more);
  }, ms);
  return () => clearTimeout(timer);
}
