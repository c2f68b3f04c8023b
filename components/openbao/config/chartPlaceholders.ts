// Handles placeholders such as HOSTNAME in audit blocks. The chart replaces them with each pod's own values,
// anywhere in the server config. The server compares its audit blocks with the stored audit devices, so the
// blocks must be identical in every pod.
import { configBlocks, type ServerConfig } from "./configBlocks.ts";
import { hclItems } from "./hclBlocks.ts";
import { keyName } from "./hclLiteral.ts";
import { serverConfigError } from "./serverConfig.ts";

const HOSTNAME_PLACEHOLDER = "HOSTNAME";
const PLACEHOLDERS = [
  HOSTNAME_PLACEHOLDER,
  "HOST_IP",
  "POD_IP",
  "API_ADDR",
  "TRANSIT_ADDR",
  "RAFT_ADDR",
] as const;

/**
 * Returns the first of the chart's placeholders that appears in an audit block, or undefined if none does.
 */
export function placeholderInAudit(config: ServerConfig): string | undefined {
  const blocks = configBlocks(config, "audit").map(({ labels, fields }) => JSON.stringify([labels, fields]));
  return PLACEHOLDERS.find((word) => blocks.some((block) => block.includes(word)));
}

/**
 * Throws if an audit block contains a chart placeholder, because then only the first server could become the
 * leader.
 */
export function refusePlaceholders(config: ServerConfig): void {
  const word = placeholderInAudit(config);
  if (word === undefined) return;
  throw serverConfigError(
    `an audit block has the word ${word}, which the chart replaces with a different value in each pod. A server whose audit block ` +
      "differs from the stored one cannot become the leader",
    "Replace that word with the value that the running server uses",
  );
}

/**
 * Returns the config with HOSTNAME in its audit blocks replaced by the name of `pod`, which is how that pod
 * stored its audit devices.
 */
export function withPodNameInAudit<T extends string | Record<string, unknown>>(config: T, pod: string): T {
  if (typeof config !== "string") {
    const entries = Object.entries(config).map(([key, value]) => [
      key,
      key.toLowerCase() === "audit"
        ? (JSON.parse(replaceHostname(JSON.stringify(value), pod)) as unknown)
        : value,
    ]);
    return Object.fromEntries(entries) as T;
  }
  return hclItems(config)
    .filter((item) => keyName(config, item.keys[0]!).toLowerCase() === "audit")
    .reduceRight<string>(
      (text, { start, end }) =>
        text.slice(0, start) + replaceHostname(text.slice(start, end), pod) + text.slice(end),
      config,
    ) as T;
}

function replaceHostname(text: string, pod: string): string {
  return text.replaceAll(HOSTNAME_PLACEHOLDER, pod);
}
