// Repeats before the outage that the trial migration could not test some of the files that a server needs.
import { hasLeftOldStore, migrationIn } from "../derived/progress.ts";
import type { ClusterState } from "../read/clusterState.ts";

/** Returns the text for the row "Not proven" while the cutover lies ahead. The journal does not have the paths. */
export function describeUnprovenNeeds(state: ClusterState): string | undefined {
  const migration = migrationIn(state);
  const trial = migration.step(["trial", "trial-cutover"]).result;
  if (trial?.observed.needsNotProven === undefined || hasLeftOldStore(state)) return undefined;
  return "that every new pod has the files that it needs, such as plugins and the folders of audit logs. The trial migration's warning I52 says why";
}
