// Repeats before the outage what stage backup has found on the first server's volumes beside the storage entries.
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { OtherFiles } from "../../run/otherFiles.ts";
import { hasLeftOldStore, migrationIn } from "../derived/progress.ts";
import type { ClusterState } from "../read/clusterState.ts";

/** Returns the user's files while the cutover lies ahead. */
export function otherFilesAhead(state: ClusterState, config: MigrationConfig): OtherFiles | undefined {
  if (config.rollback || hasLeftOldStore(state)) return undefined;
  return migrationIn(state).step("file-copy").result?.observed.otherFiles;
}
