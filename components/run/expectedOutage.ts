import type { HookDelay } from "../cluster/postStartHook";

/** The seconds that it takes to stop, start and unseal the server, regardless of the size of the store. */
const BASE_SECONDS = 5;
/** The number of entries that are copied, compared and written to the volume per second. */
const ENTRIES_A_SECOND = 4_000;
/** About how many sequential round trips the outage contains, by what this machine has to do in it. */
const ROUND_TRIPS = { watch: 0, unseal: 10, "run-job": 60 } as const;

/** The seconds by which the user's pod and connection lengthen the outage. */
export interface OutageDelays {
  /** The server's postStart hook. */
  readonly hook?: HookDelay;
  /** The user's init containers, as long as they took when the server's pod last started. */
  readonly init?: number;
  /** The result of `distanceSeconds`. */
  readonly distance?: number;
}

/**
 * Estimates for how many seconds clients cannot write during the cutover of a file storage with this number
 * of entries. docs/performance.md compares the estimate with what `npm run bench` measured on 2 cores and a
 * local disk. A very large store or a network volume can take longer.
 */
export function expectedOutageSeconds(
  entries: number,
  { hook = 0, init = 0, distance = 0 }: OutageDelays = {},
): number {
  return Math.round(
    BASE_SECONDS + entries / ENTRIES_A_SECOND + (hook === "unknown" ? 0 : hook) + init + distance,
  );
}

/** Returns the seconds that the distance between this machine and the API server adds to the outage. */
export function distanceSeconds(roundTripMs: number, task: keyof typeof ROUND_TRIPS): number {
  return Math.round((ROUND_TRIPS[task] * roundTripMs) / 1000);
}

/**
 * Returns the estimate in words, such as "about 12 s (including 5 s in which your postStart hook sleeps)".
 */
export function describeExpectedOutage(entries: number, delays: OutageDelays): string {
  const { hook = 0, init = 0, distance = 0 } = delays;
  const sleep = hook === "unknown" ? 0 : Math.round(hook);
  const included = [
    ...(init > 0 ? [`${init} s for your init containers`] : []),
    ...(sleep > 0 ? [`${sleep} s in which your postStart hook sleeps`] : []),
    ...(distance > 0 ? [`${distance} s for this machine's distance from the cluster`] : []),
  ];
  const notes = [
    ...(included.length > 0 ? [`including ${included.join(" and ")}`] : []),
    ...(hook === "unknown" ? ["plus the time of your postStart hook"] : []),
  ];
  const about = `about ${expectedOutageSeconds(entries, delays)} s`;
  return notes.length === 0 ? about : `${about} (${notes.join(", ")})`;
}
