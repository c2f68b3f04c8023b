// Decides which parts of `npm test` run within a time limit. A required part always begins, and the run fails unless
// it passes. Every other part yields: it waits, is left out or is stopped if a required part needs the time.
import { hasSummary, showsFailure, type Count } from "./mochaCount";

/** Optional parts begin only while the required ones would fit even if they took this many times the estimate. */
const MARGIN = 1.25;
/** A part that has run for this many times its estimate is considered to hang. */
const HANGING = 2;

export interface Part {
  readonly name: string;
  /** Minutes that the part takes on two cores. A part without them runs only if there is no time limit. */
  readonly usual?: number;
  /** A required part always begins. A migration also fails if it has no tests, or if one of them was skipped. */
  readonly required?: "check" | "migration";
}

export interface Outcome {
  readonly count: Count;
  readonly output: string;
}

export interface Result extends Outcome {
  readonly name: string;
  readonly summary: string;
}

/** The parts, in the order in which they run. `beside` runs at the same time as `onCluster`. */
export interface Plan<P extends Part> {
  readonly first: readonly P[];
  /** Provides the cluster. If it fails, no later part runs. */
  readonly setUp: P;
  readonly onCluster: readonly P[];
  readonly beside: readonly P[];
}

export interface Machine<P extends Part> {
  /** The minutes since the run began. */
  now(): number;
  /** Runs a part, and returns soon after `stop` is aborted. */
  run(part: P, stop: AbortSignal): Promise<Outcome>;
  /** Counts the tests of a part as skipped, without running them. */
  skip(part: P): Promise<Outcome>;
}

const FAILED: Count = { passed: 0, failed: 1, skipped: 0 };

export class Schedule<P extends Part> {
  private readonly results: Result[] = [];
  private readonly leftOut = new Map<P, string>();
  private readonly running = new Map<P, { readonly since: number; readonly stop: AbortController }>();
  /** The required parts on the cluster that have not ended. */
  private readonly owed: Set<P>;
  private readonly total = { usual: 0, took: 0 };
  private isOver = false;
  private onRequiredEnd = (): void => undefined;

  /** @param limit the minute by which every part must have ended. The caller calls `timeIsUp` then. */
  constructor(
    private readonly plan: Plan<P>,
    private readonly machine: Machine<P>,
    private readonly limit: number,
  ) {
    this.owed = new Set(plan.onCluster.filter(({ required }) => required !== undefined));
  }

  async run(): Promise<Result[]> {
    const { first, setUp, onCluster, beside } = this.plan;
    for (const part of first) await this.runPart(part);
    if (await this.runPart(setUp)) await Promise.all([this.runOnCluster(), this.runBeside()]);
    else for (const part of [...onCluster, ...beside]) this.leaveOut(part, "there is no cluster");
    // Counting tests takes time, too, so it comes last.
    for (const [part, summary] of this.leftOut)
      this.results.push({ name: part.name, summary, ...(await this.machine.skip(part)) });
    return this.results;
  }

  /** Stops the running parts, and lets no other part begin. */
  timeIsUp(): void {
    this.isOver = true;
    for (const { stop } of this.running.values()) stop.abort("the time was up");
  }

  private async runOnCluster(): Promise<void> {
    for (const part of this.plan.onCluster) {
      if (part.required === undefined) {
        await this.runIfItFits(part, this.owedMinutes() * MARGIN);
        continue;
      }
      if (this.owedMinutes() > this.minutesLeft())
        for (const { stop } of this.running.values()) stop.abort("a required part needed the machine");
      await this.runPart(part);
      this.owed.delete(part);
      this.onRequiredEnd();
    }
  }

  /** These parts take CPU time from the required ones, so they wait while those have no time to spare. */
  private async runBeside(): Promise<void> {
    for (const part of this.plan.beside) {
      while (this.owed.size > 0 && this.owedMinutes() * MARGIN > this.minutesLeft())
        await new Promise<void>((resolve) => (this.onRequiredEnd = resolve));
      await this.runIfItFits(part, 0);
    }
  }

  private async runIfItFits(part: P, reserved: number): Promise<void> {
    const [needs, spare] = [this.estimate(part), Math.max(0, this.minutesLeft() - reserved)];
    if (needs <= spare) await this.runPart(part);
    else
      this.leaveOut(part, `it needs about ${needs.toFixed(0)} minutes, and ${spare.toFixed(0)} were spare`);
  }

  /** @returns whether the part ran and had no failure */
  private async runPart(part: P): Promise<boolean> {
    if (this.isOver) {
      this.leaveOut(part, "the time was up");
      return false;
    }
    const [since, estimate, stop] = [this.machine.now(), this.estimate(part), new AbortController()];
    this.running.set(part, { since, stop });
    const outcome = await this.machine
      .run(part, stop.signal)
      .catch((error: unknown) => ({ count: FAILED, output: String(error) }));
    this.running.delete(part);
    const took = this.machine.now() - since;
    const minutes = `${took.toFixed(1)} minutes`;

    if (stop.signal.aborted) {
      const summary = `stopped after ${minutes}, because ${String(stop.signal.reason)}`;
      const yields =
        part.required === undefined && took < estimate * HANGING && !showsFailure(outcome.output);
      if (yields) this.leftOut.set(part, summary);
      else this.results.push({ name: part.name, summary, output: outcome.output, count: FAILED });
      return false;
    }
    if (part.usual !== undefined) {
      this.total.usual += part.usual;
      this.total.took += took;
    }
    const { passed, failed, skipped } = outcome.count;
    const isWhole = hasSummary(outcome.output) && passed > 0 && skipped === 0;
    if (part.required === "migration" && failed === 0 && !isWhole) {
      const summary = `${minutes}; it is required, but not all of its tests ran`;
      this.results.push({ name: part.name, summary, ...outcome, count: { ...outcome.count, failed: 1 } });
      return false;
    }
    this.results.push({ name: part.name, summary: minutes, ...outcome });
    return failed === 0;
  }

  private leaveOut(part: P, why: string): void {
    if (part.required === undefined) return void this.leftOut.set(part, `left out, because ${why}`);
    const summary = `it is required, but did not run, because ${why}`;
    this.results.push({ name: part.name, summary, output: summary, count: FAILED });
  }

  /** The usual minutes of a part, scaled by how much slower than usual the ended parts were. */
  private estimate({ usual = Infinity }: P): number {
    return usual * (this.total.usual === 0 ? 1 : Math.max(1, this.total.took / this.total.usual));
  }

  private owedMinutes(): number {
    const now = this.machine.now();
    const rest = (part: P): number => this.estimate(part) - (now - (this.running.get(part)?.since ?? now));
    return [...this.owed].reduce((sum, part) => sum + Math.max(0, rest(part)), 0);
  }

  private minutesLeft(): number {
    return this.limit - this.machine.now();
  }
}
