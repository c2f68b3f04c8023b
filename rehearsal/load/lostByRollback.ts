import { ROLLBACK_END, isEntryOf, type JournalEntry } from "../../components/cluster/journal.ts";
import { stopTimeMs } from "./stopTime.ts";
import { acknowledgedSequences, type LoadLog } from "./loadLog.ts";
import { recordsOf } from "../../components/cluster/stepRecords.ts";

/**
 * The period whose writes are expected to be lost, in milliseconds since the epoch. No server was running
 * at its start or at its end.
 */
export interface Window {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface LostWrites {
  /** Number of writes that were acknowledged during the period whose writes are expected to be lost. */
  readonly inWindow: number;
  /** Sequence numbers of lost writes from that period. The program announces this loss beforehand. */
  readonly expected: readonly number[];
  /** Sequence numbers of lost writes from outside that period. These are real data loss. */
  readonly unexpected: readonly number[];
}

/**
 * Returns the period in which the Raft store accepted writes that a rollback then discarded. It lasts from
 * the server's stop in the cutover to its stop in the rollback. Returns undefined if no rollback has
 * finished, or if the rollback kept the writes.
 */
export function onRaftBetween(journal: readonly JournalEntry[]): Window | undefined {
  const end = journal.findIndex(isEntryOf(ROLLBACK_END, "done"));
  const before = journal.slice(0, Math.max(0, end));
  if (before.some(isEntryOf("rollback-trial"))) return undefined;
  const at = (step: string) => {
    // If a run died right after the step's work, the journal has no "done" entry. The next run then records
    // "found", which means that the work was already done.
    const over = before.findLast(isEntryOf(step, "done")) ?? before.find(isEntryOf(step, "found"));
    return over === undefined ? NaN : stopTimeMs(over, before);
  };
  const [fromMs, toMs] = [at("stop"), at("rollback-stop")];
  return Number.isNaN(fromMs) || Number.isNaN(toMs) ? undefined : { fromMs, toMs };
}

/**
 * Returns the period whose writes are missing from a restored snapshot file. The snapshot was taken before
 * the client started, so this covers every write to the old store.
 */
export function sinceSnapshot(journal: readonly JournalEntry[]): Window {
  const time = setAsideAt(journal);
  if (time === undefined) throw new Error("the journal does not record when the old store was set aside");
  return { fromMs: 0, toMs: Date.parse(time) };
}

/**
 * Returns the time at which the migration took the old store out of use (step set-aside). No server has used
 * the old store since then, and the new store was not in use yet.
 */
export function setAsideAt(journal: readonly JournalEntry[]): string | undefined {
  return recordsOf(journal).step("set-aside").result?.time;
}

/** Separates the lost writes into those that the program announced (inside `window`) and all others. */
export function splitLost(log: LoadLog, lost: readonly number[], window: Window | undefined): LostWrites {
  if (window === undefined) return { inWindow: 0, expected: [], unexpected: lost };
  const inside = new Set(
    acknowledgedSequences({
      ...log,
      attempts: log.attempts.filter(({ endMs }) => endMs > window.fromMs && endMs < window.toMs),
    }),
  );
  return {
    inWindow: inside.size,
    expected: lost.filter((sequence) => inside.has(sequence)),
    unexpected: lost.filter((sequence) => !inside.has(sequence)),
  };
}
