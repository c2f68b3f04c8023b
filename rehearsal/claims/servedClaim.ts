import { ROLLBACK_END, isEntryOf, type JournalEntry } from "../../components/cluster/journal.ts";
import type { Claim } from "./claim.ts";
import { pausedMs, type LoadLog } from "../load/loadLog.ts";
import { stopTimeMs } from "../load/stopTime.ts";

/**
 * The longest acceptable gap in writes when the Ingress switches to a new Service. kube-proxy needs a second
 * or two to set up the endpoint on each node. A stopping server keeps serving for five more seconds, so a
 * Service that never gets its endpoint causes a longer gap than this.
 */
const SWITCH_MS = 3_000;

/**
 * Checks that, before each stop of the old server, writes through the Ingress succeeded for as long as the
 * server was up. The client's reads show how long that was, because they use a Service that always points to
 * the server.
 */
export function servedClaim(load: LoadLog, journal: readonly JournalEntry[]): Claim {
  const periods = servingPeriods(journal).map((period) => judgePeriod(load, period));
  return {
    claim: "OpenBao was available through the Ingress until the server stopped",
    isAim: true,
    holds: periods.length > 0 && periods.every(({ holds }) => holds),
    seen: periods.map(({ seen }) => seen).join("; ") || "the journal records no stop of the server",
  };
}

/**
 * The period from the start of the client, or from the end of a rollback, until the old server had stopped.
 */
interface ServingPeriod {
  readonly fromMs: number;
  readonly goneMs: number;
}

function servingPeriods(journal: readonly JournalEntry[]): ServingPeriod[] {
  const periods: ServingPeriod[] = [];
  let fromMs: number | undefined = -Infinity;
  for (const entry of journal) {
    if (isEntryOf(ROLLBACK_END, "done")(entry)) fromMs = Date.parse(entry.time);
    // If a run died right after stopping the server, the journal has no "done" entry for that step. The next
    // run then records "found", which means that the work was already done.
    if (!isEntryOf("stop", "done", "found")(entry) || fromMs === undefined) continue;
    periods.push({ fromMs, goneMs: stopTimeMs(entry, journal) });
    fromMs = undefined;
  }
  return periods;
}

function judgePeriod(load: LoadLog, { fromMs, goneMs }: ServingPeriod): Pick<Claim, "holds" | "seen"> {
  const { attempts, roads = [] } = load;
  const up = attempts
    .filter(({ op, ok, startMs }) => op === "read" && ok && startMs >= fromMs && startMs <= goneMs)
    .map(({ startMs }) => startMs)
    .sort((a, b) => a - b);
  const [firstMs = NaN, stopMs = NaN] = [up[0], up.at(-1)];
  const backend = roads.findLast(({ sinceMs }) => sinceMs <= stopMs);
  if (backend === undefined)
    return { holds: false, seen: "the client saw no server, or no Ingress, before the stop" };
  const written = attempts.filter(
    ({ op, ok, startMs }) => op === "write" && ok && startMs >= firstMs && startMs <= goneMs,
  );
  const ends = [firstMs, ...written.map(({ endMs }) => endMs), stopMs];
  const gap = (startMs: number, endMs: number): number => endMs - startMs - pausedMs(load, startMs, endMs);
  const longest = ends.reduce((most, ms, at) => Math.max(most, gap(ends[at - 1] ?? ms, ms)), 0);
  const writesThroughBackend = written.filter(({ startMs }) => startMs > backend.sinceMs).length;
  const seconds = (ms: number) => `${(ms / 1000).toFixed(1)} s`;
  return {
    holds: writesThroughBackend > 0 && longest <= SWITCH_MS,
    seen: `${writesThroughBackend} writes through ${backend.service} in the server's last ${seconds(stopMs - backend.sinceMs)}, at most ${seconds(longest)} without one (allowed: ${seconds(SWITCH_MS)})`,
  };
}
