import { z } from "zod";

/**
 * The performance_multiplier that OpenBao recommends for production
 * (docs/adr/0010-rafts-timing-is-that-for-production.md). Users who never set the config key have this value
 * in their server config, so a new default would no longer match their servers.
 */
export const DEFAULT_PERFORMANCE_MULTIPLIER = 1;
/** OpenBao's own default: it is not written into the server config. */
export const SERVER_DEFAULT_MULTIPLIER = 5;

export const MAX_REPLICAS = 7;

/** The config keys that describe the Raft cluster after the migration. */
export const raftClusterKeys = {
  replicas: z
    .number()
    .int()
    .min(1)
    .max(MAX_REPLICAS)
    .refine(
      (n) => n % 2 === 1,
      "an odd number, because an even number of nodes tolerates no more failures than one node fewer",
    )
    .default(3)
    .describe("number of Raft nodes after the migration: 1, 3, 5 or 7"),
  keepServices: z
    .boolean()
    .default(false)
    .describe(
      "true leaves publishNotReadyAddresses of the chart's Services as it is, so that clients and unsealers can still reach a sealed server",
    ),
  standbyReads: z
    .boolean()
    .default(false)
    .describe(
      "true leaves disable_standby_reads out of the server config. From OpenBao 2.5 on, standbys then answer reads themselves, and a client can miss its own latest writes",
    ),
  keepCache: z
    .boolean()
    .default(false)
    .describe(
      "true leaves disable_cache out of the server config. Requests then take less CPU, but one failed request can lose a transit key",
    ),
  performanceMultiplier: z
    .number()
    .int()
    .min(1)
    .max(10)
    .default(DEFAULT_PERFORMANCE_MULTIPLIER)
    .describe(
      "performance_multiplier in the server config, which scales Raft's timeouts: 1 detects a failed leader fastest, and 5 is OpenBao's own default",
    ),
};

/**
 * Returns the multiplier to write into the server config. The result is empty if the multiplier is unset or
 * OpenBao's own default.
 */
export function raftTiming(multiplier: number | undefined): { readonly performanceMultiplier?: number } {
  return multiplier === undefined || multiplier === SERVER_DEFAULT_MULTIPLIER
    ? {}
    : { performanceMultiplier: multiplier };
}
