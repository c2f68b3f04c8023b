import type { JournalEntry } from "../../components/cluster/journal.ts";
import type { Outage } from "../load/loadLog.ts";
import { recordsOf } from "../../components/cluster/stepRecords.ts";

/** The measurements for one store size. A Raft node has no copy, so its numbers for that are NaN. */
export interface BenchRow {
  /** Number of KV secrets that `--sizes` requested. */
  readonly keys: number;
  /** Number of storage entries that the migration copied. */
  readonly entries: number;
  readonly hand: Measured | undefined;
  /** One measurement for each run of the program. */
  readonly program: readonly Measured[];
  /** The measurements of the other version of the program (`--beside`). @default none */
  readonly other?: readonly Measured[];
  /** The stage at which the migration has ended, and from which it was rolled back. */
  readonly lastStage: string;
  /** The time of the previews and updates of the last migration. */
  readonly stagesSeconds: number;
  readonly rollback: MeasuredRollback;
  /** The program's own estimate of the outage. */
  readonly estimateSeconds: number;
}

export interface Measured {
  /** Longest time around the cutover in which no write, or no read, succeeded, in milliseconds. */
  readonly outageMs: number;
  /** Duration of the data copy alone, in whole seconds. */
  readonly copySeconds: number;
}

/** A rollback that keeps all writes made on Raft. */
export interface MeasuredRollback {
  /** The time of its whole update. */
  readonly seconds: number;
  readonly outageMs: number;
}

const NOT_MEASURED: Measured = { outageMs: NaN, copySeconds: NaN };

/**
 * Returns the project's goal for the outage with this many keys, as a fraction of the outage of a manual
 * migration.
 */
export function outageGoal(keys: number): number {
  return keys < 100_000 ? 0.15 : 0.2;
}

/**
 * Returns the run with the median outage. With an even number of runs, it returns the slower of the middle
 * two.
 */
function medianRun(runs: readonly Measured[]): Measured {
  const sorted = [...runs].sort((a, b) => a.outageMs - b.outageMs);
  return sorted[Math.floor(sorted.length / 2)]!;
}

/**
 * Formats the results as a Markdown table. For several runs of the program, it shows the median and the
 * range.
 */
export function benchTable(rows: readonly BenchRow[]): string {
  const table = rows.map(cellsOf);
  const header = Object.keys(table[0] ?? {});
  return [header, header.map(() => "---"), ...table.map((cells) => Object.values(cells))]
    .map((cells) => `| ${cells.join(" | ").replaceAll("NaN", "-")} |`)
    .join("\n");
}

/** Returns the cells of a row by their headings. */
function cellsOf(row: BenchRow): Record<string, string | number> {
  const [program, hand] = [medianRun(row.program), row.hand ?? NOT_MEASURED];
  return {
    "KV keys": row.keys,
    entries: row.entries,
    "by hand: outage s": seconds(hand.outageMs),
    "by hand: entries/s": formatRate(row, hand),
    "program: outage s": formatOutages(row.program),
    "outage predicted by the gate": row.estimateSeconds,
    "program: entries/s": formatRate(row, program),
    "program to hand": (program.outageMs / hand.outageMs).toFixed(2),
    "goal: program to hand": outageGoal(row.keys),
    [`stages up to ${row.lastStage} s`]: row.stagesSeconds.toFixed(0),
    "rollback s": row.rollback.seconds.toFixed(0),
    "rollback: outage s": seconds(row.rollback.outageMs),
    "other version: outage s": row.other?.length ? formatOutages(row.other) : "not run",
  };
}

/**
 * Describes the copy rate without the fixed start-up time of `bao operator migrate`, whose one-node Raft
 * cluster must elect itself before the first entry is copied. Both numbers come from a straight line through
 * the results for the smallest and the largest store.
 */
export function describeCopyRate(rows: readonly BenchRow[], who: "hand" | "program"): string {
  const bySize = [...rows].sort((a, b) => a.entries - b.entries);
  const [least, most] = [bySize[0], bySize.at(-1)];
  const copySeconds = (row: BenchRow) =>
    (who === "hand" ? (row.hand ?? NOT_MEASURED) : medianRun(row.program)).copySeconds;
  const extraSeconds = least === undefined || most === undefined ? 0 : copySeconds(most) - copySeconds(least);
  if (least === undefined || most === undefined || extraSeconds < 1)
    return `copy (${who}): its start-up time and its rate cannot be told apart; measure both a small size and a larger one`;
  const entriesPerSecond = (most.entries - least.entries) / extraSeconds;
  const start = Math.max(0, copySeconds(least) - least.entries / entriesPerSecond);
  return `copy (${who}): ${Math.round(entriesPerSecond)} entries/s after a start of ${start.toFixed(1)} s, from ${least.entries} and ${most.entries} entries, clocked in whole seconds`;
}

function formatOutages(runs: readonly Measured[]): string {
  const all = runs.map(({ outageMs }) => outageMs);
  const median = seconds(medianRun(runs).outageMs);
  if (all.length === 1) return median;
  return `${median} (median of ${all.length} runs: ${seconds(Math.min(...all))} to ${seconds(Math.max(...all))})`;
}

function seconds(ms: number): string {
  return (ms / 1000).toFixed(1);
}

/**
 * Formats the copy rate in entries per second. The copy is timed in whole seconds, so a copy of under a
 * second gives only a lower limit.
 */
function formatRate({ entries }: BenchRow, { copySeconds }: Measured): string {
  return copySeconds < 1 ? `over ${entries}` : String(Math.round(entries / copySeconds));
}

/**
 * Lists how long each step ran during the outage. The remainder is Pulumi's time between steps, plus the wait
 * for the client's next attempt.
 */
export function describeOutageBySteps(journal: readonly JournalEntry[], outage: Outage): string {
  const parts = journal.flatMap(({ step, time }, at) => {
    // Step stop writes two entries "act".
    if (at !== journal.findLastIndex((one) => one.step === step && one.beat === "act")) return [];
    const end = recordsOf(journal).step(step).result?.time ?? time;
    const from = Math.max(Date.parse(time), outage.startMs);
    const ms = Math.min(Date.parse(end), outage.endMs) - from;
    return ms > 0 ? [{ step, ms }] : [];
  });
  const rest = outage.lengthMs - parts.reduce((sum, { ms }) => sum + ms, 0);
  return [...parts, { step: "the rest", ms: rest }]
    .map(({ step, ms }) => `${step} ${(ms / 1000).toFixed(1)} s`)
    .join(", ");
}

/**
 * Lists the steps that took at least two seconds, from their first action to their end.
 * @param sinceMs the start of the run, because the journal also has the entries of earlier runs on the same store
 */
export function describeLongSteps(entries: readonly JournalEntry[], sinceMs: number): string {
  const journal = entries.filter(({ time }) => Date.parse(time) >= sinceMs);
  return journal
    .filter(({ beat }) => beat === "done")
    .flatMap(({ step, time }) => {
      const begun = journal.find((one) => one.step === step && one.beat === "act")?.time ?? time;
      const ms = Date.parse(time) - Date.parse(begun);
      return ms < 2000 ? [] : `${step} ${seconds(ms)} s`;
    })
    .join(", ");
}
