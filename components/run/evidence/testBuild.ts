import { versionNumbers } from "../../text/version.ts";

/**
 * The version of the test build of OpenBao 2.7, which a rehearsal compiles if it can neither pull an image nor find a
 * binary. No release has this version, because the build uses an older SDK than the release 2.7.3.
 */
export const TEST_BUILD_VERSION = "2.7.3-dev";

/** Returns true if the test build can take the place of this release in a rehearsal, which holds for every 2.7.x. */
export function hasTestBuild(version: string): boolean {
  const minorOf = (one: string): string => versionNumbers(one).slice(0, 2).join(".");
  return minorOf(version) === minorOf(TEST_BUILD_VERSION);
}

/** Returns true if a rehearsal with the OpenBao version `rehearsed` counts for a server of the version `running`. */
export function countsForVersion(rehearsed: string, running: string): boolean {
  return rehearsed === running || (rehearsed === TEST_BUILD_VERSION && hasTestBuild(running));
}
