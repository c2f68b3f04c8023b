// Determines what a run still has to do, and whether that begins an outage.
import { reaches, type MigrationConfig, type Stage } from "../../config/configSchema.ts";
import type { ClusterState } from "../read/clusterState.ts";
import { isDataMigrated, hasStopped } from "../derived/progress.ts";
import { stagesOf } from "../status/status.ts";
import { activePod } from "../read/server/readServers.ts";

/** Returns the stages, up to the configured stage, that have not passed yet according to the journal. */
export function dueStages(state: ClusterState, config: MigrationConfig): Stage[] {
  return stagesOf(state, config)
    .filter((status) => status.state !== "passed" && reaches(config.stage, status.stage))
    .map(({ stage }) => stage);
}

/** Returns true if the run begins the outage of the cutover. */
export function stopsServer(state: ClusterState, config: MigrationConfig): boolean {
  return dueStages(state, config).includes("cutover") && !state.method.keepsStore && !hasStopped(state);
}

/** Returns true if the run begins the outage of a rollback to the old storage. */
export function stopsServersForRollback(state: ClusterState, { rollback }: MigrationConfig): boolean {
  return (
    rollback !== false &&
    rollback !== "one-node" &&
    isDataMigrated(state) &&
    activePod(state.servers) !== undefined
  );
}
