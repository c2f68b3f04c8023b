import { finalizer, type HelmRelease } from "./helmRelease.ts";
import type { Next } from "./reconcileRelease.ts";

const longestBackoffMs = 60_000;

interface Entry {
  running: boolean;
  again: boolean;
  failures: number;
  seen: string;
  timer?: NodeJS.Timeout;
}

/** Serialises the fields of a HelmRelease whose change requires a reconcile. The status is not among them. */
export function trigger({ metadata }: HelmRelease): string {
  const requests = Object.entries(metadata.annotations ?? {}).filter(([key]) =>
    key.startsWith("reconcile.fluxcd.io/"),
  );
  const hasFinalizer = metadata.finalizers?.includes(finalizer) ?? false;
  return JSON.stringify([
    metadata.uid,
    metadata.generation,
    metadata.deletionTimestamp ?? null,
    hasFinalizer,
    requests.sort(),
  ]);
}

/**
 * Schedules reconciles so that each HelmRelease has at most one running at a time. A change during a
 * reconcile causes one more reconcile afterwards.
 */
export class ReleaseQueue {
  private readonly entries = new Map<string, Entry>();
  private stopped = false;
  private idle: (() => void) | undefined;
  private readonly reconcile: (namespace: string, name: string) => Promise<Next>;
  private readonly log: (line: string) => void;
  private readonly firstBackoffMs: number;

  constructor(
    reconcile: (namespace: string, name: string) => Promise<Next>,
    log: (line: string) => void,
    firstBackoffMs = 750,
  ) {
    this.reconcile = reconcile;
    this.log = log;
    this.firstBackoffMs = firstBackoffMs;
  }

  /** Notifies the queue that a HelmRelease was listed or has changed. */
  changed(release: HelmRelease): void {
    const { namespace, name } = release.metadata;
    const key = `${namespace}/${name}`;
    const entry = this.entries.get(key) ?? { running: false, again: false, failures: 0, seen: "" };
    this.entries.set(key, entry);
    const now = trigger(release);
    if (entry.seen === now) return;
    entry.seen = now;
    entry.failures = 0;
    this.schedule(key, entry, 0);
  }

  /** Stops scheduling reconciles, and resolves when none is running. */
  async stop(): Promise<void> {
    this.stopped = true;
    for (const entry of this.entries.values()) clearTimeout(entry.timer);
    if (![...this.entries.values()].some(({ running }) => running)) return;
    await new Promise<void>((resolve) => (this.idle = resolve));
  }

  private schedule(key: string, entry: Entry, ms: number): void {
    if (this.stopped) return;
    clearTimeout(entry.timer);
    if (entry.running) entry.again = true;
    else entry.timer = setTimeout(() => void this.work(key, entry), ms);
  }

  private async work(key: string, entry: Entry): Promise<void> {
    const [namespace = "", name = ""] = key.split("/");
    entry.running = true;
    entry.again = false;
    let next: Next;
    try {
      next = await this.reconcile(namespace, name);
    } catch (error) {
      this.log(`${key}: ${(error as Error).message}`);
      next = { kind: "retry" };
    }
    entry.running = false;
    if (this.stopped) {
      if (![...this.entries.values()].some(({ running }) => running)) this.idle?.();
      return;
    }
    entry.failures = next.kind === "retry" ? entry.failures + 1 : 0;
    if (entry.again) this.schedule(key, entry, 0);
    else if (next.kind === "after") this.schedule(key, entry, next.ms);
    else if (next.kind === "retry") {
      this.schedule(key, entry, Math.min(this.firstBackoffMs * 2 ** (entry.failures - 1), longestBackoffMs));
    }
  }
}
