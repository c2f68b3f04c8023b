// Builds the last line of a run and of a report from the journal. It uses no free text of the journal's entries.
import { currentEntries, isEntryOf, type JournalEntry } from "../../cluster/journal";
import {
  comparisonSentence,
  formatEntries,
  ON_TRIAL_COPY,
  type ComparisonCounts,
} from "../../run/comparisonLine";
import { findRollbacks, type Rollback } from "./rollbacks";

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

/**
 * Returns one line that says how many entries the latest comparison compared, and how many were lost.
 * @param history all journal entries, including those from before a rollback
 */
export function lastComparisonLine(history: readonly JournalEntry[]): string {
  const rollback = findRollbacks(history).find(({ isCurrent }) => isCurrent);
  if (rollback !== undefined) return rollbackLine(rollback, history.slice(history.indexOf(rollback.began)));
  return migrationLine(currentEntries(history)) ?? "The migrated entries have not been compared yet.";
}

/**
 * Returns the lines that end the screen of a stage or a rollback, below the status.
 * @param history undefined if the journal cannot be read
 * @param afterUpdate false if the command has changed nothing. It then needs no line before the first stage.
 */
export function runEnding(history: readonly JournalEntry[] | undefined, afterUpdate: boolean): string[] {
  if (!afterUpdate && !history?.length) return [];
  return ["", history === undefined ? NO_JOURNAL : lastComparisonLine(history)];
}

function migrationLine(entries: readonly JournalEntry[], when = ""): string | undefined {
  const compared = entries.findLast(isEntryOf(COMPARISONS));
  // A store that was reseeded, or restored from a file, is compared with its own first inventory.
  const isNewStore = entries.some(isEntryOf(["inventory-reseeded", "inventory-restored"]));
  if (compared !== undefined)
    return entryLine(compared, [isNewStore && "of the new store", when].filter(Boolean).join(" "));
  // A trial that has passed has no counts if the server was stopped, or if an earlier release ran it.
  const trial = entries
    .filter(isEntryOf(TRIALS, "done", "refused", "failed"))
    .findLast(({ beat, observed }) => beat !== "done" || observed.compared !== undefined);
  return trial && entryLine(trial, ON_TRIAL_COPY);
}

function rollbackLine(rollback: Rollback, entries: readonly JournalEntry[]): string {
  const { mode, ended, writes, discarded, attempt } = rollback;
  const compared = entries.findLast(isEntryOf("rollback-compare"));
  if (compared === undefined && ended === undefined)
    return "The rollback has not finished, and its result has not been compared yet.";
  // This mode keeps the store that was compared, and has no comparison of its own.
  if (mode === "one-node")
    return migrationLine(attempt, "before the rollback") ?? "No entries have been compared.";
  const wasSkipped = compared === undefined || compared.observed.note !== undefined;
  const line = wasSkipped
    ? "No entries were compared after the rollback."
    : entryLine(compared, writes === "discarded" ? "from before the cutover" : "after the rollback");
  if (writes === "none" && wasSkipped) return `${line} No server had started on Raft.`;
  if (writes !== "discarded") return line;
  return discarded === undefined
    ? `${line} Any writes on Raft were discarded, and could not be counted.`
    : `${line} Writes on Raft to ${formatEntries(discarded.entries + discarded.newerVersions)} were discarded.`;
}

function entryLine({ beat, observed }: JournalEntry, basis: string): string {
  const sentence = comparisonSentence(observed as ComparisonCounts, basis);
  const hasPassed = beat === "done" || beat === "found";
  if (sentence !== undefined) return hasPassed ? `${sentence}.` : `${sentence}. The comparison did not pass.`;
  if (hasPassed) return "The journal has no counts for the last comparison.";
  return `The last comparison ${beat === "refused" ? "did not pass" : "has not finished"}, and the journal has no counts for it.`;
}
