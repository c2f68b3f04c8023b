// The places in which OpenBao itself keeps storage entries. jobs/storageFiles.sh has the rule, and the same pattern for files.
import type { Mount } from "../passiveEngines";

const UUID = "[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}";
const OWN_PLACE = new RegExp(
  `^(?:(?:audit|auth|logical|namespaces)/(?:$|${UUID}/)|(?:autopilot|core|sys)/(?:$|[\\w-]+(?:/|(?:\\.temp)?$)))`,
);

/**
 * Returns a function that tells whether a key, or a folder with a final slash, lies outside OpenBao's own places. Such an
 * entry was written through sys/raw, or is a file of the user's that only looks like one, so it need not open.
 */
export function outsideOwnPlaces(mounts: readonly Mount[]): (path: string) => boolean {
  return (path) => !OWN_PLACE.test(path) && !mounts.some(({ storage }) => path.startsWith(`${storage}/`));
}
