// On Raft, a transit mount keeps a key in its cache although the transaction that should have stored the key has
// failed. Whatever that key encrypts cannot be decrypted after the next change of leader. The setting disable_cache
// prevents this (docs/raft-differences.md).
import { isAtLeast } from "../../text/version.ts";
import type { ServerConfig } from "./configBlocks.ts";
import { topLevelFlag } from "./topLevelFlag.ts";

export const DISABLE_CACHE = "disable_cache";

/** The setting as a line of an HCL config. */
export const DISABLE_CACHE_LINE = `${DISABLE_CACHE} = true`;

/** Before 2.7, one malformed request is enough to lose a key. An unknown version counts as one of those. */
export function losesKeyOfBadRequest(version = ""): boolean {
  return !isAtLeast(version, "2.7");
}

/** What a server config says about the cache. "enabled" is a choice that the user has written down. */
export type CacheSetting = "disabled" | "enabled" | "not-set";

export function cacheSetting(config: ServerConfig): CacheSetting {
  const isDisabled = topLevelFlag(config, DISABLE_CACHE);
  if (isDisabled === undefined) return "not-set";
  return isDisabled ? "disabled" : "enabled";
}
