import type { HookDelay } from "../cluster/postStartHook";

/** The seconds that it takes to stop, start and unseal the server, regardless of the size of the store. */
const BASE_SECONDS = 5;
/** The number of entries that are copied, compared and written to the volume per second. */
const ENTRIES_A_SECOND = 4_000;

/**
 * Estimates for how many seconds clients cannot write during the cutover of a file storage with this number
 * of entries. The estimate is slightly above the medians that `npm run bench` measured with 2 cores, a local
 * disk and OpenBao 2.4.0 (docs/performance.md). A network volume takes longer.
 * @param hook the delay by the server's postStart hook, which is added if it is known
 */
export function expectedOutageSeconds(entries: number, hook: HookDelay = 0): number {
  return Math.round(BASE_SECONDS + entries / ENTRIES_A_SECOND + (hook === "unknown" ? 0 : hook));
}

/** Returns the estimate in words, such as "about 12 s (including 5 s in which your postStart hook sleeps)". */
export function describeExpectedOutage(entries: number, hook: HookDelay = 0): string {
  const about = `about ${expectedOutageSeconds(entries, hook)} s`;
  if (hook === "unknown") return `${about} (plus the time of your postStart hook)`;
  const seconds = Math.round(hook);
  return seconds === 0 ? about : `${about} (including ${seconds} s in which your postStart hook sleeps)`;
}
