// Repeats before the outage what stage backup has found on the first server's volumes beside the storage entries.
import { lastDone } from "../../cluster/journal.ts";
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { OtherFiles } from "../../run/otherFiles.ts";
import { hasLeftOldStore } from "../derived/progress.ts";
import type { ClusterState } from "../read/clusterState.ts";
import { valueOr } from "../read/observed.ts";

/** Returns the user's files while the cutover lies ahead. */
export function otherFilesAhead(state: ClusterState, config: MigrationConfig): OtherFiles | undefined {
  if (config.rollback || hasLeftOldStore(state)) return undefined;
  return lastDone(valueOr(state.journal, []), "file-copy")?.observed.otherFiles;
}
