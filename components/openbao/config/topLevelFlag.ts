import { topLevel, type ServerConfig } from "./configBlocks.ts";
import { ServerConfigError } from "./hclTokens.ts";

const TRUE_VALUES: readonly unknown[] = [true, 1, "1", "t", "T", "true", "True", "TRUE"];

/** Returns true if OpenBao takes the value of a setting for true. */
export function isTrue(value: unknown): boolean {
  return TRUE_VALUES.includes(value);
}

/**
 * Reads a boolean setting of a server config. A config that cannot be parsed counts as not having the setting, because
 * check server-config reports it.
 */
export function topLevelFlag(config: ServerConfig, name: string): boolean | undefined {
  try {
    const value = topLevel(config, name);
    return value === undefined || value === null ? undefined : isTrue(value);
  } catch (error) {
    if (error instanceof ServerConfigError) return undefined;
    throw error;
  }
}
