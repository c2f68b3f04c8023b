import { cacheSetting } from "./cacheSetting.ts";
import { field, type ServerConfig } from "./configBlocks.ts";
import { ServerConfigError } from "./hclTokens.ts";
import type { RaftTuning } from "./retryJoin.ts";
import { storageBlock } from "./serverConfig.ts";
import { standbyReadsSetting } from "./standbyReads.ts";
import { DATA_PATH } from "../../chart/defaults.ts";

/**
 * Returns the options with which a deployed Raft config was generated. It keeps them, whatever this release would choose
 * today, because any change of its text would cost the servers another restart.
 */
export function deployedOptions(config: ServerConfig): RaftTuning {
  const maxEntrySize = Number(storageField(config, "max_entry_size") ?? 0);
  const dataPath = storageField(config, "path");
  return {
    keepsStandbyReads: standbyReadsSetting(config) === "not-set",
    disablesCache: cacheSetting(config) !== "not-set",
    ...(maxEntrySize > 0 && { maxEntrySize }),
    ...(typeof dataPath === "string" && dataPath !== DATA_PATH && { dataPath }),
  };
}

function storageField(config: ServerConfig, name: string): unknown {
  try {
    return field(storageBlock(config).fields, name);
  } catch (error) {
    if (error instanceof ServerConfigError) return undefined;
    throw error;
  }
}
