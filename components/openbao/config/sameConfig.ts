import { isDeepStrictEqual } from "node:util";
import { parsedConfig, type ServerConfig } from "./configBlocks.ts";
import { hclTokens } from "./hclTokens.ts";

/**
 * Returns true if two configs are equal apart from white space and comments. Returns false if either cannot
 * be parsed.
 */
export function isSameConfig(one: ServerConfig, other: ServerConfig): boolean {
  try {
    return isDeepStrictEqual(comparableForm(one), comparableForm(other));
  } catch {
    return false;
  }
}

function comparableForm(config: ServerConfig): unknown {
  const parsed = parsedConfig(config);
  return typeof parsed === "string"
    ? hclTokens(parsed).map(({ start, end }) => parsed.slice(start, end))
    : parsed;
}
