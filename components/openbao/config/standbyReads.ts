// From OpenBao 2.5 on, a standby answers reads itself, from a copy that lags behind the leader. A client can then miss
// its own writes, which never happens on a single server. The setting disable_standby_reads makes a standby forward
// every request to the leader. OpenBao 2.4 always forwards, and starts with the setting, too.
import { isAtLeast } from "../../text/version.ts";
import type { ServerConfig } from "./configBlocks.ts";
import { topLevelFlag } from "./topLevelFlag.ts";

export const DISABLE_STANDBY_READS = "disable_standby_reads";

/** The setting as a line of an HCL config. */
export const DISABLE_STANDBY_READS_LINE = `${DISABLE_STANDBY_READS} = true`;

/** What a server config says about reads on standbys. "allowed" is a choice that the user has written down. */
export type StandbyReadsSetting = "disabled" | "allowed" | "not-set";

export function standbyReadsSetting(config: ServerConfig): StandbyReadsSetting {
  const isDisabled = topLevelFlag(config, DISABLE_STANDBY_READS);
  if (isDisabled === undefined) return "not-set";
  return isDisabled ? "disabled" : "allowed";
}

/** Returns true if the standbys of this version of OpenBao can answer reads. An unknown version may be such a one. */
export function hasStandbyReads(version: string | undefined): boolean {
  return !/^v?(?:[01]\.|2\.[0-4](?!\d))/.test(version ?? "");
}

/**
 * Returns true for OpenBao 2.5.0 to 2.6.2. They lose the setting when they merge several config files, whichever file
 * has it (openbao/openbao#3433). The floating tag "2.6" counts, too, because a node may have an old image of that name.
 */
export function losesSettingInMerge(version: string = ""): boolean {
  return isAtLeast(version, "2.5") && !isAtLeast(version, "2.6.3");
}
