// Reads from a server config whether, and how, Prometheus can scrape the server.
import { field, isPlainMap, topLevel, type ServerConfig } from "./configBlocks.ts";
import { tcpListeners } from "./serverConfig.ts";
import { isTrue } from "./topLevelFlag.ts";

export const METRICS_PATH = "/v1/sys/metrics";
/** The prefix of the metrics' names, unless `metrics_prefix` sets another one. */
export const DEFAULT_PREFIX = "vault";

export interface MetricsSettings {
  /** False without a telemetry block, or with a retention time of zero. The server then refuses Prometheus's format. */
  readonly isEnabled: boolean;
  readonly prefix: string;
  /** True if no listener gives out the metrics without a token. */
  readonly needsToken: boolean;
  /** The paths at which the listeners give out the metrics. */
  readonly paths: readonly string[];
}

/** @throws ServerConfigError if the config cannot be parsed */
export function metricsSettings(config: ServerConfig): MetricsSettings {
  const telemetry = blockOf(topLevel(config, "telemetry"));
  const listeners = tcpListeners(config).map(({ fields }) => blockOf(field(fields, "telemetry")) ?? {});
  const retention = telemetry && field(telemetry, "prometheus_retention_time");
  return {
    isEnabled:
      telemetry !== undefined && !/^0+[a-z]*$/.test(JSON.stringify(retention ?? "").replaceAll('"', "")),
    prefix: textOf(telemetry, "metrics_prefix") ?? DEFAULT_PREFIX,
    needsToken: !listeners.some((one) => isTrue(field(one, "unauthenticated_metrics_access"))),
    paths: [METRICS_PATH, ...listeners.flatMap((one) => textOf(one, "metrics_path") ?? [])],
  };
}

/** In a JSON config, a block can also be written as a list with one map. */
function blockOf(value: unknown): Record<string, unknown> | undefined {
  return [value].flat().find(isPlainMap);
}

function textOf(block: Record<string, unknown> | undefined, name: string): string | undefined {
  const value = block && field(block, name);
  return typeof value === "string" && value !== "" ? value.slice(0, 200) : undefined;
}
