/** Seconds to stop, start and unseal, whatever the size. */
const BASE_SECONDS = 6;
/** Entries that are copied, compared and written to the volume in a second. */
const ENTRIES_A_SECOND = 5_400;

/**
 * Seconds for which clients cannot write in the cutover of a file storage with so many entries: the slowest run that
 * `npm run bench` measured (docs/performance.md), with 2 cores, a local disk and OpenBao 2.4.0. A network volume takes longer.
 */
export function expectedOutageSeconds(entries: number): number {
  return Math.round(BASE_SECONDS + entries / ENTRIES_A_SECOND);
}
