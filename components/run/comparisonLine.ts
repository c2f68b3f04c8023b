// The sentence that ends a comparison, a run and a report: how many entries were compared, and how many were lost.
import type { Comparison, TrialComparison } from "../cluster/stepFacts";
import { Refused, type StepContext } from "./step";

/** The counts of a comparison, as the journal has them. An earlier release may have left any of them out. */
export type ComparisonCounts = Readonly<Partial<Comparison & TrialComparison>>;

/** Says what the entries were compared on, in the sentence of a trial migration or a trial of a rollback. */
export const ON_TRIAL_COPY = "on a trial copy";

/** Formats a number of entries, such as "1 entry" or "1,204 entries". */
export function formatEntries(count: number): string {
  return `${count.toLocaleString("en")} ${count === 1 ? "entry" : "entries"}`;
}

/**
 * Returns a sentence without its full stop, such as "Compared 1,204 entries: 0 lost, 3 with newer writes".
 * Returns undefined if the counts are missing.
 * @param basis words that say when or on what the entries were compared
 */
export function comparisonSentence(counts: ComparisonCounts, basis = ""): string | undefined {
  const { equal, lost, regressed = 0, newer = 0, changed = 0, excused = 0, entriesNotCompared = 0 } = counts;
  if (typeof lost !== "number") return undefined;
  const compared =
    counts.compared ?? (equal === undefined ? undefined : equal + newer + changed + regressed + lost);
  if (typeof compared !== "number") return undefined;
  const others = Object.entries({
    "older than before": regressed,
    "with newer writes": newer,
    changed,
    "allowed to differ": excused,
    unreadable: entriesNotCompared,
  }).filter(([, count]) => count > 0);
  const results = [["lost", lost] as const, ...others].map(
    ([what, count]) => `${count.toLocaleString("en")} ${what}`,
  );
  return `Compared ${formatEntries(compared)}${basis && ` ${basis}`}: ${results.join(", ")}`;
}

/**
 * Logs the last line of a comparison, and then calls `judge`. If that refuses, the counts go into the journal
 * with the refusal, so that the run and the report do not end with the counts of an earlier comparison.
 */
export function concludeComparison(
  ctx: Pick<StepContext, "log">,
  counts: ComparisonCounts,
  { basis, judge }: { readonly basis?: string; readonly judge?: () => void } = {},
): void {
  const sentence = comparisonSentence(counts, basis);
  if (sentence !== undefined) ctx.log(`${sentence}.`);
  try {
    judge?.();
  } catch (error) {
    if (error instanceof Refused) error.observed = counts;
    throw error;
  }
}
