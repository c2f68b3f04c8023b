import { configBlocks, parsedConfig, type ServerConfig } from "./configBlocks.ts";
import { hclItems } from "./hclBlocks.ts";
import { keyName, plainObject } from "./hclLiteral.ts";

/**
 * When the server merges config files, it accumulates these blocks from all files. For any other setting, the
 * last file wins (OpenBao's command/server/config.go, Merge).
 */
const ACCUMULATED_BLOCKS = new Set(["listener", "seal", "user_lockout", "audit", "initialize", "plugin"]);
const STORAGE = new Set(["storage", "backend"]);

/**
 * Merges several config files into one config, as the server does. The result is HCL text if all files are
 * HCL, and a map otherwise.
 * @throws ServerConfigError if a file cannot be parsed
 */
export function mergedConfig(files: readonly [ServerConfig, ...ServerConfig[]]): ServerConfig {
  if (files.length === 1) return files[0];
  const last = files.findLastIndex(hasStorage);
  const parts = files.map((file, n) => (n < last ? withoutStorage(parsedConfig(file)) : parsedConfig(file)));
  const texts = parts.filter((part) => typeof part === "string");
  if (texts.length === parts.length) return texts.join("\n");
  const merged: Record<string, unknown> = {};
  for (const [key, value] of parts.flatMap((part) => Object.entries(configMap(part)))) {
    const name = key.toLowerCase();
    merged[name] = ACCUMULATED_BLOCKS.has(name) && name in merged ? [merged[name], value].flat() : value;
  }
  return merged;
}

/** True when the file has a storage block of its own. */
export function hasStorage(file: ServerConfig): boolean {
  return configBlocks(file, "storage").length + configBlocks(file, "backend").length > 0;
}

function withoutStorage(part: string | Record<string, unknown>): string | Record<string, unknown> {
  if (typeof part !== "string")
    return Object.fromEntries(Object.entries(part).filter(([key]) => !STORAGE.has(key.toLowerCase())));
  return hclItems(part)
    .filter((item) => STORAGE.has(keyName(part, item.keys[0]!).toLowerCase()))
    .reduceRight((text, { start, end }) => text.slice(0, start) + text.slice(end), part);
}

/** A config as a plain map; blocks are nested by their labels. */
export function configMap(config: ServerConfig): Record<string, unknown> {
  const part = parsedConfig(config);
  if (typeof part !== "string") return part;
  const whole = {
    kind: "object",
    items: hclItems(part),
    templated: false,
    start: 0,
    end: part.length,
  } as const;
  return plainObject(part, whole);
}
