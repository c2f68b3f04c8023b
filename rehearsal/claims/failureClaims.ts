import { lastDone, type JournalEntry } from "../../components/cluster/journal";
import type { Failure } from "../failures/failures";
import { LIMIT_MS, type ObservedFailure } from "../failures/observeFailure";
import { failedRequests, isAnswered, type Attempt } from "../load/loadLog";
import type { Claim } from "./claim";

/** Checks that every write which was acknowledged before, during or after a failure is readable. */
export function keptWritesClaim({ event }: Failure, { acknowledged }: ObservedFailure): Claim {
  const { checked, lost, wrong } = acknowledged;
  return {
    claim: `when ${event}, no acknowledged write was lost`,
    ofContent: true,
    holds: checked > 0 && lost.length === 0 && wrong.length === 0,
    seen: `${checked} read back, ${lost.length} lost, ${wrong.length} with another value`,
  };
}

/**
 * Compares the result of the migration's own check of a sealed follower with what the rehearsal has seen. That
 * check has no result if the follower was unsealed too early, and nothing is claimed then.
 */
export function ownCheckClaims(journal: readonly JournalEntry[], { routing }: ObservedFailure): Claim[] {
  const found = lastDone(journal, "follower-1")?.observed.sealedFollower;
  if (found === undefined || found === "not-seen") return [];
  const expected = routing.length === 0 ? "no-traffic" : "gets-traffic";
  return [
    {
      claim: "the migration's own check of a sealed follower was right",
      holds: found === expected,
      seen: `it found ${found}, and the rehearsal ${expected}`,
    },
  ];
}

/** Checks the Services themselves. Retries cannot hide this result, and a busy machine does not change it. */
export function routingClaim({ event }: Failure, { routing, services }: ObservedFailure): Claim {
  return {
    claim: `when ${event}, no Service routed clients to it`,
    holds: routing.length === 0,
    seen: routing.length === 0 ? `checked ${services.join(", ")}` : `${routing.join(", ")} did`,
  };
}

/**
 * Checks that no request failed after the limit, and that each Service acknowledged writes between the limit
 * and the repair. A request fails at the moment when its last attempt ends, however early it began.
 */
export function requestsClaim({ event, limitAfter }: Failure, observed: ObservedFailure): Claim {
  const { load, services, injectedMs, sinceMs, undoneMs } = observed;
  const limitMs = limitAfter === undefined ? sinceMs : sinceMs + LIMIT_MS;
  const through = (attempts: readonly Attempt[], service: string): Attempt[] =>
    attempts.filter(({ sequence }) => services[sequence % services.length] === service);
  const failed = failedRequests(load).map((first) =>
    load.attempts.findLast(({ op, sequence }) => op === first.op && sequence === first.sequence)!,
  );
  const failedAttempts = load.attempts.filter((attempt) => !isAnswered(attempt));
  const written = load.attempts.filter(
    ({ op, ok, startMs, endMs }) => op === "write" && ok && startMs > limitMs && endMs < undoneMs,
  );
  const silent = services.filter((service) => through(written, service).length === 0);
  const after = (ms: number): string => `${((ms - injectedMs) / 1000).toFixed(1)} s`;
  const last = (attempts: readonly Attempt[]): string =>
    attempts.length === 0 ? "" : `, the last after ${after(Math.max(...attempts.map(({ endMs }) => endMs)))}`;
  const requests = load.attempts.filter((attempt) => attempt.try === 1).length;
  const byService = services.map((service) => `${service} ${through(failed, service).length}`).join(", ");
  return {
    claim: `when ${event}, no request failed${limitAfter === undefined ? "" : ` later than ${LIMIT_MS / 1000} s after ${limitAfter}`}`,
    isAim: true,
    holds: silent.length === 0 && failed.every(({ endMs }) => limitAfter !== undefined && endMs <= limitMs),
    seen: [
      `${failed.length} of ${requests} requests failed (${byService})${last(failed)}`,
      `failed attempts: ${failedAttempts.length}${last(failedAttempts)}`,
      ...(limitAfter === "Kubernetes marked the pod as not ready"
        ? [`not ready after ${after(sinceMs)}`]
        : []),
      `undone after ${after(undoneMs)}`,
      ...silent.map((service) => `${service} acknowledged no write while the failure lasted`),
    ].join("; "),
  };
}
