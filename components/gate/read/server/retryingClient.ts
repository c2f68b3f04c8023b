import { setTimeout as delay } from "node:timers/promises";
import { OpenBaoUnreachable, type OpenBao, type StatusClient } from "../../../openbao/openBaoClient.ts";
import { isTransientFailure, classifyFailure } from "../../../openbao/requestFailure.ts";

/** The pause between two attempts. */
export const RETRY_PAUSE_MS = 250;

/**
 * Each attempt gets only this fraction of the time limit, because a stalled port-forward never answers and
 * there must be time left to retry.
 */
const ATTEMPTS_IN_LIMIT = 3;

/**
 * The share of the time limit after which a rate limit quota is no longer waited for. The read then fails with
 * that cause, before its caller reports a timeout.
 */
const QUOTA_SHARE = 0.8;

export interface RetryLimits {
  /** How long a request may take in all, in milliseconds. */
  readonly timeoutMs: number;
  /** How long a connection that is refused or cut is tried again, in milliseconds. */
  readonly retryMs: number;
}

/**
 * Wraps an OpenBao client so that it retries each request until the server answers or the time limit is
 * reached. Use it only for reads.
 */
export function retryingClient(bao: OpenBao, limits: RetryLimits): OpenBao;
export function retryingClient(bao: StatusClient, limits: RetryLimits): StatusClient;
export function retryingClient(bao: StatusClient, { timeoutMs, retryMs }: RetryLimits): StatusClient {
  const quotaEnd = performance.now() + QUOTA_SHARE * timeoutMs;
  return {
    where: bao.where,
    close: () => bao.close(),
    async request(method, path, call) {
      const started = performance.now();
      const elapsed = (): number => performance.now() - started;
      for (;;) {
        const attemptMs = Math.ceil(Math.min(timeoutMs / ATTEMPTS_IN_LIMIT, timeoutMs - elapsed()));
        const quotaWait = { limitMs: quotaEnd - performance.now() };
        try {
          return await bao.request(method, path, { ...call, timeoutMs: attemptMs, quotaWait });
        } catch (error) {
          const requestFailure = classifyFailure(error);
          const limit = requestFailure.kind === "timeout" ? timeoutMs : Math.min(retryMs, timeoutMs);
          const isOver = elapsed() + 2 * RETRY_PAUSE_MS >= limit;
          if (!(error instanceof OpenBaoUnreachable) || !isTransientFailure(requestFailure) || isOver)
            throw error;
        }
        await delay(RETRY_PAUSE_MS);
      }
    },
  };
}
