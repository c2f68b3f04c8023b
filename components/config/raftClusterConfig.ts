import { z } from "zod";

/**
 * OpenBao's advice for production (docs/adr/0010-rafts-timing-is-that-for-production.md). Stacks that never set the key have
 * this value in their server config, so changing it would make them drift.
 */
export const DEFAULT_PERFORMANCE_MULTIPLIER = 1;
/** OpenBao's own default: it is not written into the server config. */
export const SERVER_DEFAULT_MULTIPLIER = 5;

/** Config keys of the Raft cluster that the move ends with. */
export const raftClusterKeys = {
  replicas: z
    .number()
    .int()
    .min(1)
    .max(7)
    .refine((n) => n % 2 === 1, "an odd number, because with an even one no more nodes may fail")
    .default(3)
    .describe("Raft nodes at the end: 1, 3, 5 or 7"),
  performanceMultiplier: z
    .number()
    .int()
    .min(1)
    .max(10)
    .default(DEFAULT_PERFORMANCE_MULTIPLIER)
    .describe(
      "Raft's timing, performance_multiplier of the server config: 1 is the fastest, 5 is OpenBao's own default",
    ),
};

/** What the server config gets: nothing for OpenBao's own default. */
export function raftTiming(multiplier: number | undefined): { readonly performanceMultiplier?: number } {
  return multiplier === undefined || multiplier === SERVER_DEFAULT_MULTIPLIER
    ? {}
    : { performanceMultiplier: multiplier };
}
