// What each step has recorded in the journal: whether it has run, and the counts, digests and proofs that it has left.
import { type JournalEntry, type KnownStepId, isForward } from "./journal.ts";
import type { StepId } from "./stepFacts.ts";

/** An entry without its kind, which the field of `StepHistory` that it came from implies. */
export type StepEntry<S extends string = string> = Omit<JournalEntry<S>, "beat">;

/** The record of one step, or of a group of steps. Each list begins with its oldest entry. */
export interface StepHistory<S extends string> {
  /** True if the step has left any entry, even if only a refusal. */
  readonly hasRun: boolean;
  /** True if the step has begun to change something. It may have finished. */
  readonly hasStarted: boolean;
  /** True if the step has done its work. */
  readonly isDone: boolean;
  /** True if the step has found its work done by somebody else, or by a run that could not record it. */
  readonly isFound: boolean;
  /** True if the step has done its work, or has found it done. */
  readonly hasPassed: boolean;
  /** True if the step has started since it last passed. */
  readonly isUnfinished: boolean;

  /** What the step recorded when it last did its work. */
  readonly result: StepEntry<S> | undefined;
  /** What the step recorded when it last did its work or found it done. */
  readonly outcome: StepEntry<S> | undefined;
  readonly starts: readonly StepEntry<S>[];
  readonly results: readonly StepEntry<S>[];
  readonly outcomes: readonly StepEntry<S>[];
  readonly refusals: readonly StepEntry<S>[];
  readonly failures: readonly StepEntry<S>[];
  readonly all: readonly StepEntry<S>[];
}

export interface StepRecords {
  step<S extends string>(id: KnownStepId<S>): StepHistory<S>;
  step<S extends StepId>(ids: readonly S[]): StepHistory<S>;
  /** Returns the records that were written after this entry. Without an entry, it returns all. */
  after(entry: StepEntry | undefined): StepRecords;
  /** Returns the records after the last step of the migration itself, which are those of a rollback. */
  afterMigration(): StepRecords;
  /** Returns the entries that pass this test. */
  where(isWanted: (entry: StepEntry) => boolean): StepRecords;
  readonly count: number;
  /** The oldest entry of any step. */
  readonly first: StepEntry | undefined;
  /** The newest entry of any step. */
  readonly last: StepEntry | undefined;
  /** That entry, if it is the start of a step. The step still runs, or its run has died. */
  readonly openStep: StepEntry | undefined;
  /** True if a step refused to continue in the last run. Steps can run in parallel, so that need not be the last entry. */
  endsWithRefusal(): boolean;
  /** True if a step of the migration itself has run, and not only a rollback or the command `snapshot`. */
  readonly hasAnyStep: boolean;
}

/** @param entries those of one attempt, or the whole history for what a rollback does not undo, such as a backup file */
export function recordsOf(entries: readonly JournalEntry[]): StepRecords {
  const last = entries.at(-1);
  return {
    step(id: string | readonly string[]) {
      const ids = typeof id === "string" ? [id] : id;
      return historyOf(entries.filter(({ step }) => ids.includes(step))) as StepHistory<never>;
    },
    after: (entry) => recordsOf(entries.slice(entries.findLastIndex((one) => one === entry) + 1)),
    afterMigration: () => recordsOf(entries.slice(entries.findLastIndex(isForward) + 1)),
    where: (isWanted) => recordsOf(entries.filter(isWanted)),
    count: entries.length,
    first: entries[0],
    last,
    openStep: last?.beat === "act" ? last : undefined,
    endsWithRefusal() {
      const lastRun = entries.filter(({ holder }) => holder === last?.holder);
      return [...new Map(lastRun.map(({ step, beat }) => [step, beat])).values()].includes("refused");
    },
    hasAnyStep: entries.some(isForward),
  };
}

function historyOf(all: readonly JournalEntry[]): StepHistory<string> {
  const only = (...kinds: JournalEntry["beat"][]) => all.filter(({ beat }) => kinds.includes(beat));
  const [starts, results, outcomes] = [only("act"), only("done"), only("done", "found")];
  return {
    hasRun: all.length > 0,
    hasStarted: starts.length + results.length > 0,
    isDone: results.length > 0,
    isFound: outcomes.length > results.length,
    hasPassed: outcomes.length > 0,
    isUnfinished: only("act", "done", "found").at(-1)?.beat === "act",
    result: results.at(-1),
    outcome: outcomes.at(-1),
    starts,
    results,
    outcomes,
    refusals: only("refused"),
    failures: only("failed"),
    all,
  };
}
