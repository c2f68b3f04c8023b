// Watches the connection from this machine to the API server while a step runs. Its loss and its return are always
// reported. While OpenBao is down, requests also wait for the return, because only a run that continues ends the outage.
import { AsyncLocalStorage } from "node:async_hooks";
import { setTimeout as delay } from "node:timers/promises";

export interface LinkOptions {
  /** Sends one small request, and returns true if the API server has answered it in time. */
  probe(timeoutMs: number): Promise<boolean>;
  report(message: string): void;
  /** Returns why the last probe had no credential, or undefined if it has failed for another reason. */
  loginFailure?(): string | undefined;
  /** The time between two probes. @default 2000 */
  readonly intervalMs?: number;
  /** How long the connection may be lost in total before requests stop waiting for it. @default 15 minutes */
  readonly patienceMs?: number;
}

const INTERVAL_MS = 2_000;
const PATIENCE_MS = 15 * 60_000;
const FIRST_PROBE_MS = 3_000;
/** Later probes have to open a new connection. */
const LATER_PROBE_MS = 7_000;

const watches = new AsyncLocalStorage<LinkWatch>();

/** Returns the watch that the caller runs inside, if any. */
export function linkWatch(): LinkWatch | undefined {
  return watches.getStore();
}

export class LinkWatch {
  /** True while requests wait for a lost connection instead of failing. */
  isOutage = false;
  /** Throws if another run has taken over while the connection was lost. */
  confirmLease: () => Promise<void> = () => Promise.resolve();
  private lostAt: number | undefined;
  private earlierLostMs = 0;
  private checking: Promise<void> | undefined;
  private returned = new AbortController();
  /** The value of `nextReturn` when the Lease was last confirmed. */
  private confirmed = this.returned.signal;
  private hasEnded = false;
  private readonly options: LinkOptions;

  constructor(options: LinkOptions) {
    this.options = options;
  }

  /** Probes the connection while `work` runs, which also notices a loss while `work` only waits, as for Helm. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    const timer = setInterval(
      () => void watches.run(this, () => this.check()),
      this.options.intervalMs ?? INTERVAL_MS,
    );
    try {
      return await watches.run(this, work);
    } finally {
      this.hasEnded = true;
      clearInterval(timer);
    }
  }

  /** Is aborted when the connection returns from its current or next loss. */
  get nextReturn(): AbortSignal {
    return this.returned.signal;
  }

  get isPatient(): boolean {
    return this.isOutage && !this.hasEnded && this.lostMs < this.patienceMs;
  }

  /** How long the connection has been lost during the outage. */
  get lostMs(): number {
    const current = this.lostAt === undefined || !this.isOutage ? 0 : performance.now() - this.lostAt;
    return Math.min(this.patienceMs, this.earlierLostMs + current);
  }

  /**
   * Finds out whether a failure was due to a lost connection, and waits for its return.
   * @param since the value of `nextReturn` when the failed work began
   * @returns true if the connection was lost and is back
   */
  async hasRecovered(since: AbortSignal): Promise<boolean> {
    if (!this.isPatient) return false;
    await this.check();
    return since.aborted && this.lostAt === undefined;
  }

  /**
   * Holds a write back during a loss, and until the Lease, which may have expired, is confirmed after it.
   * @param isRepeat true if an attempt has failed. This machine may have slept since, which no probe notices.
   */
  async beforeWrite(isRepeat: boolean): Promise<void> {
    if (this.isPatient && this.lostAt !== undefined) await this.check();
    const { nextReturn } = this;
    if (!isRepeat && this.confirmed === nextReturn) return;
    await this.confirmLease();
    this.confirmed = nextReturn;
  }

  private get patienceMs(): number {
    return this.options.patienceMs ?? PATIENCE_MS;
  }

  private check(): Promise<void> {
    return (this.checking ??= this.probeUntilAnswered().finally(() => (this.checking = undefined)));
  }

  private async probeUntilAnswered(): Promise<void> {
    const { options } = this;
    const started = performance.now();
    // One failure is no loss, because the server may just have closed an idle connection.
    if (this.lostAt === undefined && (await options.probe(FIRST_PROBE_MS))) return;
    while (!(await options.probe(LATER_PROBE_MS))) {
      if (this.lostAt === undefined) this.reportLoss(started);
      if (!this.isPatient) return;
      await delay((options.intervalMs ?? INTERVAL_MS) / 4);
    }
    if (this.lostAt !== undefined) this.reportReturn(this.lostAt);
  }

  private reportLoss(since: number): void {
    if (this.hasEnded) return;
    const minutes = Math.ceil((this.patienceMs - this.lostMs) / 60_000);
    const waits = this.isPatient
      ? ` This run waits up to ${minutes} min for it, and continues when it is back.`
      : "";
    this.lostAt = since;
    const login = this.options.loginFailure?.();
    this.options.report(
      login === undefined
        ? `The connection to the Kubernetes API server is lost. Check your network or VPN.${waits}`
        : `The login to Kubernetes has failed: ${login}.${waits} If that login needs this OpenBao, press Ctrl-C, and repeat the command with a kubeconfig that does not.`,
    );
  }

  private reportReturn(since: number): void {
    const seconds = Math.round((performance.now() - since) / 1000);
    const { returned } = this;
    this.earlierLostMs = this.lostMs;
    this.lostAt = undefined;
    this.returned = new AbortController();
    this.options.report(`The connection to the Kubernetes API server is back after ${seconds} s.`);
    returned.abort();
  }
}

/**
 * Calls `attempt` again each time that it fails because the connection was lost during an outage.
 * @param mayBeLoss returns true for the errors that a lost connection can cause
 */
export async function repeatAfterLoss<T>(
  attempt: (isRepeat: boolean) => Promise<T>,
  mayBeLoss: (error: unknown) => boolean,
): Promise<T> {
  const link = linkWatch();
  if (link === undefined) return attempt(false);
  for (let isRepeat = false; ; isRepeat = true) {
    const since = link.nextReturn;
    try {
      return await attempt(isRepeat);
    } catch (error) {
      if (!mayBeLoss(error) || !(await link.hasRecovered(since))) throw error;
    }
  }
}

/** The clock for time limits, in milliseconds. It stands still while requests wait for a lost connection. */
export function connectedTime(): number {
  return performance.now() - (linkWatch()?.lostMs ?? 0);
}
