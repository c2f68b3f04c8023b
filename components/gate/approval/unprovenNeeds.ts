// Repeats before the outage that the trial migration could not test some of the files that a server needs.
import { isEntryOf, type JournalEntry } from "../../cluster/journal.ts";
import { hasLeftOldStore } from "../derived/progress.ts";
import type { ClusterState } from "../read/clusterState.ts";
import { valueOr } from "../read/observed.ts";

/** Returns the text for the row "Not proven" while the cutover lies ahead. The journal does not have the paths. */
export function describeUnprovenNeeds(state: ClusterState): string | undefined {
  const journal: readonly JournalEntry[] = valueOr(state.journal, []);
  const trial = journal.findLast(isEntryOf(["trial", "trial-cutover"], "done"));
  if (trial?.observed.needsNotProven === undefined || hasLeftOldStore(state)) return undefined;
  return "that every new pod has the files that it needs, such as plugins and the folders of audit logs. The trial migration's warning I52 says why";
}
