// Gives a migration from the old storage a backup on this machine, even if its config names none.
import type { MigrationConfig } from "../../config/configSchema.ts";
import type { ClusterState } from "../read/clusterState.ts";
import { valueOr } from "../read/observed.ts";
import { hasLeftOldStore, migrationIn } from "./progress.ts";

/** A waiver of this check turns the default off. */
export const BACKUP_FILE_CHECK = "backup-off-volume";

/**
 * Returns the config with a default for `backup.file`, in the project folder. The name belongs to one server, because
 * several stacks can share that folder. A migration that has stopped its old server without the file gets no new step.
 */
export function withDefaultBackup(config: MigrationConfig, state: ClusterState): MigrationConfig {
  const isDeclined = config.waivers.some(({ check }) => check === BACKUP_FILE_CHECK);
  if (config.backup?.file !== undefined || !state.method.copiesEntries || isDeclined) return config;
  const uid = valueOr(state.namespace, undefined)?.uid ?? "";
  const file = `openbao-backup.${config.release}-${uid.replace(/\W/g, "").slice(0, 8)}.tar.gz`;
  const saved = migrationIn(state).step("backup-file").result?.observed.file;
  const isDue = saved === undefined ? !hasLeftOldStore(state) : saved === file;
  return isDue ? { ...config, backup: { ...config.backup, file } } : config;
}
