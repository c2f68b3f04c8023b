// Repeats before the outage that the trial migration could not test some of the files that a server needs.
import { isEntryOf, type JournalEntry } from "../../cluster/journal";
import { amount } from "../../text/text";
import { hasLeftOldStore } from "../derived/progress";
import type { ClusterState } from "../read/clusterState";
import { valueOr } from "../read/observed";

/** Returns the text for the row "Not proven" while the cutover lies ahead. The journal has only the number of the files. */
export function describeUnprovenNeeds(state: ClusterState): string | undefined {
  const journal: readonly JournalEntry[] = valueOr(state.journal, []);
  const trial = journal.findLast(isEntryOf(["trial", "trial-cutover"], "done"));
  const count = trial?.observed.needsNotProven;
  if (count === undefined || hasLeftOldStore(state)) return undefined;
  return `that every new pod has ${amount(count, "file")} that it needs, such as a plugin or an audit log's folder. The trial migration has named each in its warning I52`;
}
