import type { JournalEntry } from "../../components/cluster/journal.ts";
import type { Failure } from "../failures/failures.ts";
import { LIMIT_MS, servedAgainMs, type ObservedFailure } from "../failures/observeFailure.ts";
import { longestOutage, ofClients, type LoadLog } from "../load/loadLog.ts";
import type { Claim } from "./claim.ts";
import { recordsOf } from "../../components/cluster/stepRecords.ts";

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
  const found = recordsOf(journal).step("follower-1").result?.observed.sealedFollower;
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
 * Checks that no request failed after the limit, and that each client had writes acknowledged between the limit and
 * the repair. A request fails at the moment when the Go client gives up, however early it began.
 *
 * If the failure leaves connected clients stuck, this claim is about the clients that open new connections, and
 * `freedClaims` is about the others. A request that has connected to that server is stuck as well, so it counts by
 * the moment at which it began.
 */
export function requestsClaim({ event, limitAfter, frees }: Failure, observed: ObservedFailure): Claim {
  const { injectedMs, sinceMs, undoneMs } = observed;
  const limitMs = limitAfter === undefined ? sinceMs : sinceMs + LIMIT_MS;
  const clients = namesOf(observed, frees !== undefined);
  const { attempts } = ofClients(observed.load, clients);
  const late = attempts.filter(({ ok, startMs, endMs }) => {
    if (frees !== undefined) return !ok && startMs > limitMs && startMs < undoneMs;
    return !ok && (limitAfter === undefined || endMs > limitMs);
  });
  const written = attempts.filter(
    ({ op, ok, startMs, endMs }) => op === "write" && ok && startMs > limitMs && endMs < undoneMs,
  );
  const silent = clients.filter((name) => !written.some(({ client }) => client === name));
  const limit = `later than ${LIMIT_MS / 1000} s after ${limitAfter}`;
  const which = frees === undefined ? limit : `that opened a new connection ${limit}`;
  return {
    claim: `when ${event}, no request failed${limitAfter === undefined ? "" : ` ${which}`}`,
    isAim: true,
    holds: silent.length === 0 && late.length === 0,
    seen: [
      ...describeRequests(observed, clients),
      ...(frees === undefined
        ? []
        : [`not ready after ${seconds(sinceMs - injectedMs)}`, `${late.length} failed after the limit`]),
      `undone after ${seconds(undoneMs - injectedMs)}`,
      ...silent.map((name) => `${name} had no write acknowledged while the failure lasted`),
    ].join("; "),
  };
}

/**
 * Reports what the connected clients got, and checks that the undo freed them. The list is empty for a failure
 * that closes the server's connections.
 */
export function freedClaims({ event, frees }: Failure, observed: ObservedFailure): Claim[] {
  if (frees === undefined) return [];
  const { load, injectedMs, undoneMs } = observed;
  const clients = namesOf(observed, false);
  const waitMs =
    Math.max(...clients.map((name) => servedAgainMs(load, name, undoneMs) ?? Infinity)) - undoneMs;
  return [
    {
      claim: `when ${event}, connected clients were served again within ${frees.seconds} s after ${frees.after}`,
      isAim: true,
      holds: waitMs <= frees.seconds * 1000,
      seen: [
        ...describeRequests(observed, clients),
        `${frees.after} after ${seconds(undoneMs - injectedMs)}`,
        waitMs === Infinity ? "a client was not served again" : `all were served ${seconds(waitMs)} later`,
      ].join("; "),
    },
  ];
}

function namesOf({ clients }: ObservedFailure, withNewConnections: boolean): string[] {
  return clients
    .filter(({ newConnections = false }) => newConnections === withNewConnections)
    .map(({ name }) => name);
}

/** A request that only waits does not fail, so the text also has each client's longest time without a write. */
function describeRequests({ load, injectedMs }: ObservedFailure, clients: readonly string[]): string[] {
  const failedOf = ({ attempts }: LoadLog) => attempts.filter(({ ok }) => !ok);
  const all = ofClients(load, clients);
  const lastMs = failedOf(all).at(-1)?.endMs;
  const last = lastMs === undefined ? "" : `, the last after ${seconds(lastMs - injectedMs)}`;
  const each = clients.map((name) => {
    const own = ofClients(load, [name]);
    // The reads would not tell, because the client skips them while earlier ones are stuck.
    const pause = longestOutage({ ...own, attempts: own.attempts.filter(({ op }) => op === "write") });
    return `${name}: ${failedOf(own).length} failed, no write for ${seconds(pause.lengthMs)}`;
  });
  return [`${failedOf(all).length} of ${all.attempts.length} requests failed${last}`, ...each];
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
