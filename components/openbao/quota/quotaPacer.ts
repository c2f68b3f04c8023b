// Schedules requests so that they keep to OpenBao's rate limit quotas. Each quota has its own queue, so that
// it holds up no other request.
//
// OpenBao counts requests in fixed intervals whose start a client cannot see. Requests that are spread evenly
// fit into every interval, even if the process of the previous step has just been reading at the same pace.
import { setTimeout as delay } from "node:timers/promises";
import { quotaFor, QUOTAS_PATH, type Quota, type QuotaRules, type RequestPath } from "./quotaRules.ts";

/**
 * The part of each interval that is left to the program's other requests, and to probes inside the pod: this
 * share or this number of requests, whichever is more, but at most half of the quota.
 */
const RESERVED_SHARE = 0.2;
const RESERVED_REQUESTS = 20;
/** The share of the reserve that may be sent at once, which spares a small store the wait under a large quota. */
const BURST_SHARE = 0.1;
/** An allowance for the requests that the step has sent before the quotas were known. */
const EARLIER_REQUESTS = 10;
const REPORT_EVERY_MS = 1_000;

/** The requests that are known to remain under one quota, and the time that they need. */
export interface Backlog {
  readonly quota: Quota;
  readonly requests: number;
  readonly seconds: number;
}

export interface PacerOptions {
  /** The maximum number of requests in flight. It is read again before each request. */
  readonly parallel: number;
  /** The requests that will probably be sent. They only serve to estimate the backlog. */
  readonly expected: Iterable<RequestPath>;
  /** Receives the longest backlog while requests are held back. If it throws, they all fail with that error. */
  readonly onBacklog?: (backlog: Backlog) => void;
}

/** The requests that wait under one quota, or under none. */
class Queue {
  readonly reads: (() => void)[] = [];
  readonly listings: (() => void)[] = [];
  readonly gapMs: number = 0;
  /** The number of expected requests that have not been sent yet. */
  expected = 0;
  /** The earliest time for the next request. */
  nextAt = -Infinity;
  private readonly burstMs: number = 0;

  constructor(quota: Quota | undefined, earlierRequests: number) {
    if (quota === undefined) return;
    const intervalMs = quota.intervalSeconds * 1000;
    const reserve = Math.min(quota.rate / 2, Math.max(RESERVED_REQUESTS, RESERVED_SHARE * quota.rate));
    this.gapMs = intervalMs / (quota.rate - reserve);
    this.burstMs = BURST_SHARE * reserve * this.gapMs;
    this.nextAt = performance.now() + Math.min(intervalMs, earlierRequests * this.gapMs - this.burstMs);
  }

  get waiting(): number {
    return this.reads.length + this.listings.length;
  }

  /** Reserves the next turn, and returns the milliseconds until it comes. */
  takeTurn(): number {
    const now = performance.now();
    const turn = Math.max(this.nextAt, now - this.burstMs);
    this.nextAt = turn + this.gapMs;
    return Math.max(0, turn - now);
  }
}

export class QuotaPacer {
  private readonly queues: ReadonlyMap<Quota | undefined, Queue>;
  private readonly aborter = new AbortController();
  private running = 0;
  private timer: NodeJS.Timeout | undefined;
  private readonly rules: QuotaRules;
  private readonly options: PacerOptions;

  /** @param rules at least one quota */
  constructor(rules: QuotaRules, options: PacerOptions) {
    this.rules = rules;
    this.options = options;
    const used = quotaFor(rules, { namespace: "", path: QUOTAS_PATH });
    const queues = [...rules.quotas, undefined].map(
      (one) => [one, new Queue(one, one === used ? EARLIER_REQUESTS : 0)] as const,
    );
    // The tightest quota is served first. Otherwise the requests under a loose one would fill every free slot, and
    // the slowest queue would only begin when the others are empty.
    this.queues = new Map(queues.sort(([, a], [, b]) => b.gapMs - a.gapMs));
    for (const request of options.expected) this.queueOf(request).expected++;
  }

  /** Calls `send` when it is the request's turn. */
  async inTurn<T>(request: RequestPath, isListing: boolean, send: () => Promise<T>): Promise<T> {
    const queue = this.queueOf(request);
    this.aborter.signal.throwIfAborted();
    await new Promise<void>((start) => {
      (isListing ? queue.listings : queue.reads).push(start);
      this.advance();
    });
    this.aborter.signal.throwIfAborted();
    try {
      return await send();
    } finally {
      this.running--;
      this.advance();
    }
  }

  /** Waits for another turn for a request that was rejected, because another client uses the same address. */
  async extraTurn(request: RequestPath): Promise<void> {
    await delay(this.queueOf(request).takeTurn(), undefined, { signal: this.aborter.signal });
  }

  /** Makes all waiting and later requests fail with `error`. */
  abort(error: unknown): void {
    this.aborter.abort(error);
    clearTimeout(this.timer);
    for (const { reads, listings } of this.queues.values())
      for (const start of [...reads.splice(0), ...listings.splice(0)]) start();
  }

  /** Returns the backlog that takes longest. */
  longestBacklog(): Backlog {
    const backlogs = [...this.queues].flatMap(([quota, { waiting, expected, gapMs, nextAt }]) => {
      const requests = Math.max(waiting, expected);
      const ms = requests === 0 ? 0 : Math.max(0, nextAt - performance.now()) + (requests - 1) * gapMs;
      return quota === undefined ? [] : { quota, requests, seconds: ms / 1000 };
    });
    return backlogs.sort((a, b) => b.seconds - a.seconds)[0]!;
  }

  private queueOf(request: RequestPath): Queue {
    return this.queues.get(quotaFor(this.rules, request))!;
  }

  private advance(): void {
    clearTimeout(this.timer);
    let wakeAt = Infinity;
    for (const queue of this.queues.values()) {
      while (queue.waiting > 0 && this.running < this.options.parallel) {
        if (queue.nextAt > performance.now()) {
          wakeAt = Math.min(wakeAt, queue.nextAt);
          break;
        }
        queue.takeTurn();
        queue.expected--;
        this.running++;
        // The newest read goes first, so that an item is read soon after it was listed. The oldest listing
        // goes first, so that the size of the store is known early.
        (queue.reads.pop() ?? queue.listings.shift())!();
      }
    }
    if (wakeAt === Infinity) return;
    const waitMs = Math.max(0, Math.ceil(wakeAt - performance.now()));
    this.timer = setTimeout(() => this.wake(), Math.min(waitMs, REPORT_EVERY_MS));
  }

  private wake(): void {
    try {
      this.options.onBacklog?.(this.longestBacklog());
      this.advance();
    } catch (error) {
      this.abort(error);
    }
  }
}
