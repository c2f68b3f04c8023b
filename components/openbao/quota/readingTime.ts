// Tells the user how long a rate limit quota makes the reading of OpenBao's content take, and ends a reading
// that would exceed its time limit.
import { amount, clean } from "../../text/text.ts";
import { bao, docsPath } from "../../config/commands.ts";
import { withRemedy } from "../../config/remedy.ts";
import type { Backlog } from "./quotaPacer.ts";
import { QUOTAS_PATH, type Quota } from "./quotaRules.ts";

/** A shorter wait is not worth a message. */
const NOTICEABLE_SECONDS = 3;
/** The estimate is announced again when the whole duration has grown by this factor. */
const NOTICEABLE_GROWTH = 1.5;
const PROGRESS_EVERY_SECONDS = 30;
/** The suggested quota allows at least this many requests in a second, and the whole reading in this time. */
const SUGGESTED_RATE = 100;
const SUGGESTED_SECONDS = 300;

/** @param isProgress true if the message only updates the time that is left */
export type EstimateLog = (message: string, isProgress: boolean) => void;

/**
 * Returns a function that reports the backlog of a reading that begins now.
 * @param isSizeKnown false if the backlog has only the requests that the listings have revealed so far
 */
export function backlogReporter(
  limitSeconds: number,
  isSizeKnown: boolean,
  log?: EstimateLog,
): (backlog: Backlog) => void {
  const started = performance.now();
  let announced = 0;
  let shownAt = 0;
  return (backlog) => {
    const elapsed = (performance.now() - started) / 1000;
    const seconds = elapsed + backlog.seconds;
    assertReadableWithin({ ...backlog, seconds }, limitSeconds);
    const isNews = seconds > NOTICEABLE_GROWTH * announced && backlog.seconds >= NOTICEABLE_SECONDS;
    if (!isNews && elapsed - shownAt < PROGRESS_EVERY_SECONDS) return;
    const left = `${isSizeKnown ? "about" : "at least"} ${formatDuration(backlog.seconds)}`;
    log?.(
      `reading the content takes ${left}${announced > 0 ? " more" : ""}, to keep to ${describeQuota(backlog.quota)}`,
      !isNews,
    );
    shownAt = elapsed;
    if (isNews) announced = seconds;
  };
}

/** Reports the backlog of a reading that a later step will do. */
export function reportForecast(backlog: Backlog, limitSeconds: number, log?: EstimateLog): void {
  assertReadableWithin(backlog, limitSeconds);
  if (backlog.seconds < NOTICEABLE_SECONDS) return;
  log?.(
    `each later comparison with the live server will take at least ${formatDuration(backlog.seconds)} under ${describeQuota(backlog.quota)}. OpenBao serves its clients during that time`,
    false,
  );
}

/** @throws Error if the backlog takes longer than the limit, with the command that raises the quota */
function assertReadableWithin({ quota, requests, seconds }: Backlog, limitSeconds: number): void {
  if (seconds <= limitSeconds) return;
  const perSecond = Math.max(SUGGESTED_RATE, (2 * requests) / Math.min(SUGGESTED_SECONDS, limitSeconds));
  throw withRemedy(
    new Error(
      `reading the content would take at least ${formatDuration(seconds)} under ${describeQuota(quota)}, but the time limit is ${formatDuration(limitSeconds)}`,
    ),
    [
      `Raise the quota until the migration has landed, with a token that may change it. ${docsPath("troubleshooting.md#a-rate-limit-quota")} has the alternatives.`,
      // OpenBao resets each setting that a write leaves out.
      bao(
        "write",
        `${QUOTAS_PATH}/${quota.name}`,
        `rate=${Math.max(2 * quota.rate, Math.ceil(perSecond) * quota.intervalSeconds)}`,
        `interval=${quota.intervalSeconds}s`,
        `block_interval=${quota.blockSeconds}s`,
        ...(quota.path === "" ? [] : [`path=${quota.path}`]),
        ...(quota.inheritable === undefined ? [] : [`inheritable=${quota.inheritable}`]),
      ),
    ],
  );
}

function describeQuota({ name, rate, intervalSeconds }: Quota): string {
  return `the rate limit quota "${clean(name)}" (${amount(rate, "request")} in ${intervalSeconds} s)`;
}

function formatDuration(seconds: number): string {
  if (seconds < 120) return `${Math.ceil(seconds)} s`;
  return seconds < 7200 ? `${Math.round(seconds / 60)} minutes` : `${Math.round(seconds / 3600)} hours`;
}
