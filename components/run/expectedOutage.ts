import type { HookDelay } from "../cluster/postStartHook.ts";
import type { StepRecords } from "../cluster/stepRecords.ts";

/** The seconds that Kubernetes needs to remove the old pod, start the containers of the new one, and route the Service to it. */
const KUBERNETES_SECONDS = 3;
/** What is assumed for a local disk if an earlier release has run the trial, which then has no times. */
const UNTIMED = { seconds: 2, entriesPerSecond: 4_000 };
/** About how many sequential round trips the outage contains, by what this machine has to do in it. */
const ROUND_TRIPS = { watch: 0, unseal: 10, "run-job": 60 } as const;

/** What the trial migration has measured on the server's node (jobs/timedCopy.sh). */
export interface TrialTimes {
  /** The copy of all entries to Raft and back, and their hashing. */
  readonly copyMs: number;
  /** The writing of the Raft store to the volume, as calculated from a sample. */
  readonly diskMs: number;
  /** The CPU time of the server's first start on Raft. The elapsed time would include the wait for key holders. */
  readonly startCpuMs: number;
}

export interface MeasuredStore {
  readonly entries: number;
  readonly times?: TrialTimes;
}

/** Returns what the journal knows about the old store, or undefined before stage backup has counted its entries. */
export function measuredStore(migration: StepRecords): MeasuredStore | undefined {
  const entries = migration.step("file-copy").result?.observed.entries;
  if (entries === undefined || !(entries > 0)) return undefined;
  const {
    copyMs,
    diskMs = 0,
    startCpuMs = 0,
  } = migration.step(["trial", "trial-cutover"]).result?.observed ?? {};
  return copyMs === undefined ? { entries } : { entries, times: { copyMs, diskMs, startCpuMs } };
}

/** How the user's pod and connection lengthen the outage. Times are in seconds. */
export interface OutageDelays {
  /** The server's postStart hook. */
  readonly hook?: HookDelay;
  /** The user's init containers, as long as they took when the server's pod last started. */
  readonly init?: number;
  /** The result of `distanceSeconds`. */
  readonly distance?: number;
  /** The CPU limit of the server, in cores. The trial's server does not have it. */
  readonly cpuLimit?: number;
}

/**
 * Estimates for how many seconds clients cannot write during the cutover of a file storage. docs/performance.md explains
 * the estimate, and `npm run bench` compares it with a measured outage.
 */
export function expectedOutageSeconds(
  { entries, times }: MeasuredStore,
  { hook = 0, init = 0, distance = 0, cpuLimit = Infinity }: OutageDelays = {},
): number {
  // A hook that polls the server runs in the server's container, and takes half of its CPU limit.
  const cores = Math.min(1, hook === 0 ? cpuLimit : cpuLimit / 2);
  const work =
    times === undefined
      ? UNTIMED.seconds + entries / UNTIMED.entriesPerSecond
      : (times.copyMs + times.diskMs + times.startCpuMs / cores) / 1000;
  return Math.round(KUBERNETES_SECONDS + work + (hook === "unknown" ? 0 : hook) + init + distance);
}

/** The seconds that Kubernetes needs in a rollback to stop the server, run a Job, apply the chart and start the server. */
const ROLLBACK_SECONDS = 9;
/** After a rollback has extracted the entries, it copies them to the volume, and hashes them on both sides. */
const ROLLBACK_WORK = 2;

/**
 * Estimates for how many seconds a rollback with every write keeps clients out. Until its own trial has run, the times of
 * the cutover's trial stand in. Returns undefined if neither has measured any.
 */
export function expectedRollbackSeconds(
  migration: StepRecords,
  { hook = 0, init = 0, distance = 0 }: OutageDelays,
  extractMs = migration.step("rollback-trial").result?.observed.extractMs,
): number | undefined {
  const { copyMs, diskMs = 0, startCpuMs = 0 } = measuredStore(migration)?.times ?? {};
  const workMs = extractMs === undefined ? copyMs : ROLLBACK_WORK * extractMs;
  if (workMs === undefined) return undefined;
  const delays = (hook === "unknown" ? 0 : hook) + init + distance;
  return Math.round(ROLLBACK_SECONDS + (workMs + diskMs + startCpuMs) / 1000 + delays);
}

/** Returns the seconds that the distance between this machine and the API server adds to the outage. */
export function distanceSeconds(roundTripMs: number, task: keyof typeof ROUND_TRIPS): number {
  return Math.round((ROUND_TRIPS[task] * roundTripMs) / 1000);
}

/**
 * Returns the estimate in words, such as "about 12 s (including 5 s in which your postStart hook sleeps) on your node".
 */
export function describeExpectedOutage(store: MeasuredStore, delays: OutageDelays): string {
  const { hook = 0, init = 0, distance = 0 } = delays;
  const sleep = hook === "unknown" ? 0 : Math.round(hook);
  const included = [
    ...(init > 0 ? [`${init} s for your init containers`] : []),
    ...(sleep > 0 ? [`${sleep} s in which your postStart hook sleeps`] : []),
    ...(distance > 0 ? [`${distance} s for your network's latency`] : []),
  ];
  const notes = [
    ...(included.length > 0 ? [`including ${included.join(" and ")}`] : []),
    ...(hook === "unknown" ? ["plus the time of your postStart hook"] : []),
  ];
  const about = `about ${expectedOutageSeconds(store, delays)} s`;
  const where = store.times === undefined ? "on a local disk" : "on your node";
  return notes.length === 0 ? `${about} ${where}` : `${about} (${notes.join(", ")}) ${where}`;
}
