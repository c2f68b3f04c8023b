import { isPlainMap, parsedConfig, type ServerConfig } from "./configBlocks.ts";
import { raftConfig } from "./raftConfig.ts";
import type { RaftConfigOptions } from "./retryJoin.ts";
import { serverConfigError } from "./serverConfig.ts";
import { takesConfigAsMap } from "../../chart/modes.ts";
import { VALUES } from "../../chart/values.ts";

/**
 * The minimum number of retry_join blocks. A config for a single node also gets this many, so that replicas
 * added later can join without a config change.
 */
const MIN_JOIN_TARGETS = 3;

/**
 * Converts a standalone server's config into the Helm value with the config for Raft. The result is text or a
 * map, whichever the chart expects given the other Helm values.
 * @throws ServerConfigError in the same cases as `raftConfig`, and for a config that the chart would alter
 */
export function chartConfig(
  source: ServerConfig,
  values: unknown,
  options: RaftConfigOptions,
): string | object {
  const config = raftConfig(source, { ...options, replicas: Math.max(options.replicas, MIN_JOIN_TARGETS) });
  if (takesConfigAsMap(values)) {
    const map = parsedConfig(config);
    if (typeof map !== "string") return map;
    throw serverConfigError(
      `the config is HCL text, but ${VALUES.haConfig} in the values is a map. The chart would put the text in quotes, and the server ` +
        "could not read it",
      `Remove ${VALUES.haConfig} from the Helm values`,
    );
  }
  if (typeof config === "string") return config;
  // The API server and the chart sort the keys of a map, but a file in Git keeps their order. Sort them here,
  // so that both sources produce the same text.
  const text = `${JSON.stringify(config, (_, value: unknown) => (isPlainMap(value) ? sortKeys(value) : value), 2)}\n`;
  if (!text.includes("{{")) return text;
  throw serverConfigError(
    'the config is a map with "{{" in it. For Raft, the chart converts the map to text, and Helm would then evaluate the braces as a template',
    `Set ${VALUES.haConfig} to {} in the Helm values, so that the chart passes this map on unchanged`,
  );
}

function sortKeys(map: Record<string, unknown>): Record<string, unknown> {
  return Object.fromEntries(Object.entries(map).sort(([a], [b]) => (a < b ? -1 : 1)));
}
