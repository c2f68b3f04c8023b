// Says whether a run would pass one of the two points after which a finding is harder to correct.
import { reaches, type MigrationConfig } from "../../config/configSchema.ts";
import type { ClusterState } from "../read/clusterState.ts";
import { hasLanded, isDataMigrated, isDown, migrationHasBegun } from "./progress.ts";

/** Returns true until the cutover pauses the release. A migration whose journal is lost is past that, too. */
export function isBeforeCutover(state: ClusterState): boolean {
  return !migrationHasBegun(state) && !(state.method.copiesEntries && isDataMigrated(state));
}

/** Returns true if this run would begin the cutover. Until then, the user can change the Helm values as usual. */
export function beginsCutover(state: ClusterState, { stage }: MigrationConfig): boolean {
  return reaches(stage, "cutover") && isBeforeCutover(state);
}

/** Returns true if this run would make the migration permanent, and does not have to end an outage first. */
export function beginsLanding(state: ClusterState, { stage }: MigrationConfig): boolean {
  return reaches(stage, "land") && !hasLanded(state) && !isDown(state);
}
