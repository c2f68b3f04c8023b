/** Seconds to stop, start and unseal, whatever the size. */
const BASE_SECONDS = 5;
/** Entries that are copied, compared and written to the volume in a second. */
const ENTRIES_A_SECOND = 3_300;

/**
 * Seconds for which clients cannot write in the cutover of a file storage with so many entries: a little above the medians
 * that `npm run bench` measured (docs/performance.md), with 2 cores, a local disk and OpenBao 2.4.0. A network volume takes longer.
 */
export function expectedOutageSeconds(entries: number): number {
  return Math.round(BASE_SECONDS + entries / ENTRIES_A_SECOND);
}
