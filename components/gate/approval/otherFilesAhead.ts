// Repeats before the outage what stage backup has found on the first server's volumes beside the storage entries.
import { lastDone } from "../../cluster/journal";
import type { MigrationConfig } from "../../config/configSchema";
import type { OtherFiles } from "../../run/otherFiles";
import { hasLeftOldStore } from "../derived/progress";
import type { ClusterState } from "../read/clusterState";
import { valueOr } from "../read/observed";

/** Returns the user's files while the cutover lies ahead. */
export function otherFilesAhead(state: ClusterState, config: MigrationConfig): OtherFiles | undefined {
  if (config.rollback || hasLeftOldStore(state)) return undefined;
  return lastDone(valueOr(state.journal, []), "file-copy")?.observed.otherFiles;
}
