// The sentences that end a comparison. They count items, which are what OpenBao's API shows. The word "entry" is kept for
// the storage entries that are copied.
import { clean } from "../text/text.ts";
import type { Comparison, EntryProof, TrialComparison } from "../cluster/stepFacts.ts";
import { Refused, type StepContext } from "./step.ts";

/** The counts of a comparison, as the journal has them. An earlier release may have left any of them out. */
export type ComparisonCounts = Readonly<Partial<Comparison & TrialComparison & EntryProof>>;

/** Says what the items were compared on, in the sentence of a trial migration or a trial of a rollback. */
export const ON_TRIAL_COPY = "on a trial copy";

const BY_SAMPLE = "because a large store is compared by its lists and a sample of each mount";

/** Formats a number of items, such as "1 item" or "1,204 items". */
export function formatItems(count: number): string {
  return `${count.toLocaleString("en")} ${count === 1 ? "item" : "items"}`;
}

/**
 * Returns a sentence without its full stop, such as "Compared 1,204 items: 0 lost, 3 with newer writes". For a server
 * that is in use, it makes no claim about loss. Returns undefined if the counts are missing.
 * @param basis words that say when or on what the items were compared
 */
export function comparisonSentence(counts: ComparisonCounts, basis = ""): string | undefined {
  const { equal, lost, deleted, regressed = 0, newer = 0, changed = 0, added = 0, excused = 0 } = counts;
  if (typeof lost !== "number") return undefined;
  const compared =
    counts.compared ??
    (equal === undefined ? undefined : equal + newer + changed + regressed + lost + (deleted ?? 0));
  if (typeof compared !== "number") return undefined;
  const results =
    deleted === undefined
      ? listCounts(
          { lost },
          {
            "older than before": regressed,
            "with newer writes": newer,
            changed,
            "allowed to differ": excused,
          },
        )
      : listCounts(
          { deleted, changed: changed + newer, "added while OpenBao was in use": added },
          { "missing or different without an explanation": lost + regressed, "allowed to differ": excused },
        );
  const givenUp = counts.givenUp ? `, apart from ${describeGivenUp(counts.givenUp)}` : "";
  return `Compared ${formatItems(compared)}${basis && ` ${basis}`}: ${results}${givenUp}`;
}

/** Formats a number of storage entries, such as "1 storage entry" or "1,204 storage entries". */
export function formatEntries(count: number): string {
  return `${count.toLocaleString("en")} storage ${count === 1 ? "entry" : "entries"}`;
}

function describeGivenUp(count: number): string {
  return `${formatEntries(count)} whose loss you have accepted`;
}

/** Returns a sentence without its full stop that says how many storage entries a test server has opened. */
export function entryProofSentence({ opened, givenUp }: EntryProof): string {
  const others = givenUp > 0 ? `, and could not open ${describeGivenUp(givenUp)}` : "";
  return `A test server opened the ${formatEntries(opened)} whose names could change${others}`;
}

function listCounts(always: Record<string, number>, unlessZero: Record<string, number>): string {
  return [...Object.entries(always), ...Object.entries(unlessZero).filter(([, count]) => count > 0)]
    .map(([what, count]) => `${count.toLocaleString("en")} ${what}`)
    .join(", ");
}

/** Returns a sentence that says what a comparison could not read, or undefined if it has read everything. */
export function notComparedSentence(counts: ComparisonCounts): string | undefined {
  const {
    mountsNotCompared: mounts = 0,
    typesNotCompared = "unknown",
    entriesNotCompared = 0,
    byNameOnly = 0,
  } = counts;
  const parts = [
    mounts > 0 &&
      `the content of ${mounts} ${mounts === 1 ? "mount or path" : "mounts or paths"} (${clean(typesNotCompared, 300)})`,
    entriesNotCompared > 0 && `${formatItems(entriesNotCompared)} that could not be read`,
    byNameOnly > 0 &&
      `the values of ${formatItems(byNameOnly)} that ${byNameOnly === 1 ? "was" : "were"} only checked ${describeLesserCheck(counts)}`,
  ].filter(Boolean);
  return parts.length === 0 ? undefined : `Not compared through the API: ${parts.join("; ")}.`;
}

/** Says what was checked of the items whose values were not compared, and why. */
function describeLesserCheck({ wasLocked, sampled, outsideSample }: ComparisonCounts): string {
  if (wasLocked === true)
    return "to exist, because their earlier digests open only with the token or the stored unseal key of the run that took the inventory";
  if (outsideSample === "read") return `to be readable, ${BY_SAMPLE}`;
  if (outsideSample === "read-later") return `to exist, ${BY_SAMPLE}. Each of them is read after the outage`;
  return sampled === true
    ? `to exist, ${BY_SAMPLE}. The cutover verifies the bytes of all their storage entries`
    : "to exist";
}

/**
 * Logs the last lines of a comparison, and then calls `judge`. If that refuses, the counts go into the journal
 * with the refusal, so that the run and the report do not end with the counts of an earlier comparison.
 */
export function concludeComparison(
  ctx: Pick<StepContext, "log">,
  counts: ComparisonCounts,
  { basis, judge }: { readonly basis?: string; readonly judge?: () => void } = {},
): void {
  const sentence = comparisonSentence(counts, basis);
  const unread = notComparedSentence(counts);
  if (unread !== undefined) ctx.log(unread);
  if (sentence !== undefined) ctx.log(`${sentence}.`);
  try {
    judge?.();
  } catch (error) {
    if (error instanceof Refused) error.observed = counts;
    throw error;
  }
}
