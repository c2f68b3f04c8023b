// Builds the last lines of a run and of a report from the journal. They contain no message of a step.
import { currentEntries, isEntryOf, type JournalEntry } from "../../cluster/journal.ts";
import type { EveryStep } from "../../cluster/stepFacts.ts";
import { prose } from "../../text/prose.ts";
import {
  comparisonSentence,
  formatEntries,
  formatItems,
  notComparedSentence,
  ON_TRIAL_COPY,
  type ComparisonCounts,
} from "../../run/comparisonLine.ts";
import { verdictOfCutover, verdictOfRollback } from "./lossVerdict.ts";
import { countDiscarded, findRollbacks, type Rollback } from "../../run/state/rollbacks.ts";
import { recordsOf } from "../../cluster/stepRecords.ts";

/** The steps that compare the content of the real server with an inventory. */
export const COMPARISONS = [
  "compare-cutover",
  "compare-verify",
  "compare-restarted",
  "compare-hardened",
  "rollback-compare",
] as const;
const TRIALS = ["trial", "trial-cutover"] as const;
const NO_JOURNAL = "The journal cannot be read, so the result of the last comparison is not known.";

/** The sentence that follows each count of discarded writes. */
export const UNCOUNTED_WRITES =
  "Changes that the API does not show, such as rotated passwords and new leases, were discarded, too.";

/**
 * Returns the result of the migration or rollback so far. If the data was copied, the last line says how many storage
 * entries were verified and lost, and the lines before it say what the comparison through the API has found.
 * @param history all journal entries, including those from before a rollback
 */
export function closingLines(history: readonly JournalEntry[]): string[] {
  const rollback = findRollbacks(history).find(({ isCurrent }) => isCurrent);
  if (rollback !== undefined) return rollbackLines(rollback, history.slice(history.indexOf(rollback.began)));
  return migrationLines(currentEntries(history));
}

/** Returns the last of the closing lines. */
export function lastComparisonLine(history: readonly JournalEntry[]): string {
  return closingLines(history).at(-1)!;
}

/**
 * Returns the lines that end the screen of a stage or a rollback, below the status.
 * @param history undefined if the journal cannot be read
 * @param afterUpdate false if the command has changed nothing. It then needs no line before the first stage.
 */
export function runEnding(history: readonly JournalEntry[] | undefined, afterUpdate: boolean): string[] {
  if (!afterUpdate && !history?.length) return [];
  return [
    "",
    ...(history === undefined ? [NO_JOURNAL] : closingLines(history).flatMap((line) => prose(line))),
  ];
}

function migrationLines(entries: readonly JournalEntry[], when = ""): string[] {
  const { step } = recordsOf(entries);
  const copied = step("carry").result?.observed.entries;
  // An entry with a note is from a step that had nothing to compare.
  const skipped = entries
    .filter(isEntryOf(COMPARISONS))
    .filter(({ observed }) => observed.note !== undefined);
  const compared = entries
    .filter(isEntryOf(COMPARISONS))
    .findLast((entry) => !skipped.some((one) => one.step === entry.step));
  // A store that was reseeded, or restored from a file, is compared with its own first inventory.
  const isNewStore = step(["inventory-reseeded", "inventory-restored"]).hasRun;
  const basis = [isNewStore && "of the new store", when].filter(Boolean).join(" ");
  if (typeof copied === "number")
    return copyLines("Copied", copied, compared, basis, verdictOfCutover(entries));
  if (compared !== undefined) return comparisonLines(compared, basis);
  // A trial that has passed has no counts if the server was stopped, or if an earlier release ran it.
  const trial = entries
    .filter(isEntryOf(TRIALS, "done", "refused", "failed"))
    .findLast(({ beat, observed }) => beat !== "done" || observed.compared !== undefined);
  return trial === undefined ? ["Nothing has been compared yet."] : comparisonLines(trial, ON_TRIAL_COPY);
}

function rollbackLines(rollback: Rollback, entries: readonly JournalEntry[]): string[] {
  const { mode, ended, writes, copiedBack, attempt } = rollback;
  const last = entries.findLast(isEntryOf("rollback-compare"));
  if (last === undefined && ended === undefined)
    return ["The rollback has not finished, and its result has not been compared yet."];
  // This mode keeps the store that was compared, and has no comparison of its own.
  if (mode === "one-node") return migrationLines(attempt, "before the rollback");
  const compared = last?.observed.note === undefined ? last : undefined;
  if (typeof copiedBack === "number")
    return copyLines("Copied back", copiedBack, compared, "after the rollback", verdictOfRollback(entries));
  const lines =
    compared === undefined
      ? ["Nothing was compared after the rollback."]
      : comparisonLines(compared, writes === "discarded" ? "from before the cutover" : "after the rollback");
  if (writes === "none") return [...lines, "No server had started on Raft, so no write was lost."];
  if (writes === "kept") return lines;
  const discarded = countDiscarded(rollback);
  return [
    ...lines,
    discarded === undefined
      ? "Any writes on Raft were discarded, and could not be counted."
      : `Writes on Raft to ${formatItems(discarded)} were discarded. ${UNCOUNTED_WRITES}`,
  ];
}

/**
 * Returns the lines for a copy that a Job has verified against the stopped store. Such a Job fails if a single storage entry
 * is missing or different. The last line gives no verdict on loss while a comparison casts doubt on it.
 * @param verdict the end of the last line
 */
function copyLines(
  verb: string,
  count: number,
  compared: JournalEntry | undefined,
  basis: string,
  verdict: string,
): string[] {
  const copied = `${verb} and verified ${formatEntries(count)}`;
  return [
    ...(compared === undefined
      ? ["The running server has not been compared."]
      : comparisonLines(compared, basis)),
    compared !== undefined && compared.beat !== "done" && compared.beat !== "found"
      ? `${copied}, but the comparison has not passed.`
      : `${copied}${verdict}.`,
  ];
}

function comparisonLines(entry: JournalEntry, basis: string): string[] {
  const unread = notComparedSentence(entry.observed);
  return [...(unread === undefined ? [] : [unread]), resultLine(entry, basis)];
}

function resultLine(entry: JournalEntry, basis: string): string {
  const { beat, observed } = entry;
  const { unopened }: EveryStep = observed;
  if (unopened !== undefined)
    return `The trial has found ${formatEntries(unopened)} that would be lost on Raft.`;
  const sentence = comparisonSentence(observed as ComparisonCounts, basis);
  const hasPassed = beat === "done" || beat === "found";
  if (sentence !== undefined) return hasPassed ? `${sentence}.` : `${sentence}. The comparison did not pass.`;
  if (hasPassed) return "The journal has no counts for the last comparison.";
  const outcome = beat === "refused" ? "did not pass" : "has not finished";
  // A trial can be refused before it compares anything, for example because a new server would lack a file.
  if (isEntryOf(TRIALS)(entry)) return `The last trial migration ${outcome}.`;
  return `The last comparison ${outcome}, and the journal has no counts for it.`;
}
