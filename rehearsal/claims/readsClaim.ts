import type { Attempt, LoadLog } from "../load/loadLog.ts";
import { splitLost, type Window } from "../load/lostByRollback.ts";
import type { Claim } from "./claim.ts";

export interface ReadsScope {
  /** Begins the claim, as in "during stage harden". @default none: the claim is about the migration */
  readonly when?: string;
  /** The period whose writes a rollback or a restore has discarded on purpose. @default none */
  readonly discarded?: Window | undefined;
  /** The claim holds only if a standby has answered reads since this time. @default no such reads are required */
  readonly standbysSinceMs?: number | undefined;
}

/**
 * Checks that clients read their own writes, as they do on a single server. The client reads only secrets whose write
 * was acknowledged, so each answer without that secret is wrong, even if a later read finds it.
 */
export function readsClaim(load: LoadLog, { when, discarded, standbysSinceMs }: ReadsScope): Claim {
  const reads = load.attempts.filter((attempt) => attempt.op === "read" && (attempt.ok || isStale(attempt)));
  const missed = reads.filter(isStale).map(({ expects = NaN }) => expects);
  const gone = new Set(splitLost(load, missed, discarded).expected);
  // A discarded write must be readable for as long as the store that acknowledged it is in use.
  const isAnnounced = ({ why, expects = NaN, endMs }: Attempt): boolean =>
    why === "lost" && gone.has(expects) && endMs > (discarded?.toMs ?? Infinity);
  const announced = reads.filter(isAnnounced).length;
  const stale = reads.filter((read) => isStale(read) && !isAnnounced(read));
  const onStandby = reads.filter(({ onStandby }) => onStandby === true);
  const sinceRestart = onStandby.filter(({ startMs }) => startMs > (standbysSinceMs ?? Infinity)).length;
  const missing = stale.filter(({ why }) => why === "lost").length;
  const seen = [
    stale.length === 0
      ? `${reads.length} reads, none stale`
      : `${stale.length} of ${reads.length} reads were stale: ${missing} found no secret, and ${stale.length - missing} another value`,
  ];
  if (standbysSinceMs !== undefined)
    seen.push(
      `${onStandby.length} reads used the connection to a standby (${stale.filter((read) => read.onStandby).length} stale), ${sinceRestart} of them after the servers' restarts`,
    );
  if (announced > 0) seen.push(`${announced} asked for a write that was discarded on purpose`);
  return {
    claim: `${when === undefined ? "" : `${when}, `}every read showed the write that was acknowledged before it`,
    holds: reads.length > 0 && stale.length === 0 && (standbysSinceMs === undefined || sinceRestart > 0),
    seen: seen.join("; "),
  };
}

function isStale({ why }: Attempt): boolean {
  return why === "lost" || why === "other-data";
}
