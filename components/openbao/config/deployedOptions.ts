import { cacheSetting } from "./cacheSetting.ts";
import { field, type ServerConfig } from "./configBlocks.ts";
import { ServerConfigError } from "./hclTokens.ts";
import type { RaftTuning } from "./retryJoin.ts";
import { storageBlock } from "./serverConfig.ts";
import { standbyReadsSetting } from "./standbyReads.ts";

/**
 * Returns the options with which a deployed Raft config was generated. It keeps them, whatever this release would choose
 * today, because any change of its text would cost the servers another restart.
 */
export function deployedOptions(config: ServerConfig): RaftTuning {
  const maxEntrySize = entrySizeIn(config);
  return {
    keepsStandbyReads: standbyReadsSetting(config) === "not-set",
    disablesCache: cacheSetting(config) !== "not-set",
    ...(maxEntrySize > 0 && { maxEntrySize }),
  };
}

function entrySizeIn(config: ServerConfig): number {
  try {
    return Number(field(storageBlock(config).fields, "max_entry_size") ?? 0);
  } catch (error) {
    if (error instanceof ServerConfigError) return 0;
    throw error;
  }
}
