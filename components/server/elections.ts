// Detects repeated Raft elections in the servers' logs. A leader that cannot reach a majority within its
// leader lease (0.5 s times performance_multiplier) steps down. On servers that lack CPU this repeats,
// because each new leader first has to load all mounts and leases.
import { amount } from "../text/text.ts";
import { docsPath } from "../config/commands.ts";
import { SERVER_DEFAULT_MULTIPLIER } from "../config/raftClusterConfig.ts";
import type { Remedy } from "../config/remedy.ts";
import { field, type ServerConfig } from "../openbao/config/configBlocks.ts";
import { storageBlock } from "../openbao/config/serverConfig.ts";
import { VALUES } from "../chart/values.ts";

/** How many seconds of each server's log to read when looking for repeated elections. */
export const ELECTION_LOG_SECONDS = 600;
/**
 * How many times the leadership must be lost before it is reported. One or two losses can be explained by a
 * restart or a short stall.
 */
const MIN_LOSSES = 3;
/**
 * The log lines that show a lost leadership. Raft and OpenBao's core each log the same loss. Neither line is
 * logged for a requested step-down.
 */
const LOSS_LINES = [
  /failed to contact quorum of nodes, stepping down/g,
  /leadership lost, stopping active operation/g,
];

export interface ElectionFacts {
  /** The recent log of each server. */
  readonly logs: readonly string[];
  /** The server container's CPU limit, such as "250m". Undefined if it has none. */
  readonly cpuLimit: string | undefined;
  /** Raft's performance_multiplier. Undefined if the server config could not be read. */
  readonly multiplier: number | undefined;
}

/** Returns the cause and the remedy if the servers keep losing their leader, and otherwise undefined. */
export function repeatedElections({
  logs,
  cpuLimit,
  multiplier,
}: ElectionFacts): { readonly cause: string; readonly remedy: Remedy } | undefined {
  const losses = logs.reduce(
    (sum, log) => sum + Math.max(...LOSS_LINES.map((line) => log.match(line)?.length ?? 0)),
    0,
  );
  if (losses < MIN_LOSSES) return undefined;
  const limit = cpuLimit === undefined ? "no CPU limit" : `a CPU limit of ${cpuLimit}`;
  const timing =
    multiplier === undefined
      ? ""
      : `, and with performance_multiplier ${multiplier} a leader steps down after ${multiplier / 2} s without an answer`;
  const moreCpu =
    cpuLimit === undefined
      ? `Give the servers more CPU: raise ${VALUES.cpuRequest} in the Helm values, or take load off their nodes.`
      : `Raise or remove ${VALUES.cpuLimit} in the Helm values.`;
  const isTight = multiplier === undefined || multiplier < SERVER_DEFAULT_MULTIPLIER;
  return {
    cause: `the leader keeps changing: the logs show ${amount(losses, "time")} that a leader lost contact with the other nodes and stepped down. The servers have ${limit}${timing}`,
    remedy: [
      moreCpu,
      ...(isTight
        ? [
            `Or give Raft more time: use performance_multiplier ${SERVER_DEFAULT_MULTIPLIER}, which is OpenBao's default.`,
          ]
        : []),
      `If the servers have enough CPU, check their disks and the network on port 8201. ${docsPath("troubleshooting.md#the-leader-keeps-changing")} explains how to make these changes during a migration.`,
    ],
  };
}

/**
 * Returns the performance_multiplier of a server config, or OpenBao's default.
 * @throws ServerConfigError if the config cannot be parsed
 */
export function configuredMultiplier(config: ServerConfig): number {
  return Number(field(storageBlock(config).fields, "performance_multiplier") ?? SERVER_DEFAULT_MULTIPLIER);
}
