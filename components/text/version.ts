// Reads and compares the version numbers of OpenBao, of charts and of tools.

/** Returns the numbers with which a version begins, such as [2, 5, 1] for "v2.5.1-rc1". Any other text has none. */
export function versionNumbers(version: string): number[] {
  return /^v?(\d+(?:\.\d+)*)/.exec(version)?.[1]?.split(".").map(Number) ?? [];
}

/** Orders two versions by their numbers, and returns a negative number, zero or a positive one. A missing number counts as 0. */
export function compareVersions(left: string, right: string): number {
  const [first, second] = [versionNumbers(left), versionNumbers(right)];
  for (let at = 0; at < Math.max(first.length, second.length); at++) {
    const difference = (first[at] ?? 0) - (second[at] ?? 0);
    if (difference !== 0) return difference;
  }
  return 0;
}

/** Returns true for `oldest`, its pre-releases, and every later version. Returns false if the text is no version. */
export function isAtLeast(version: string, oldest: string): boolean {
  return compareVersions(version, oldest) >= 0;
}

/** Compares only the numbers that both versions have, so the floating tag "2" is not known to be older than "2.6.2". */
export function isKnownToBeOlder(version: string = "", other: string = ""): boolean {
  const numbers = versionNumbers(version);
  return compareVersions(version, versionNumbers(other).slice(0, numbers.length).join(".")) < 0;
}

/**
 * Returns true if the text is one exact chart version. A range is not, and neither is a `chartRef`, whose
 * version is set in another object.
 */
export function isExact(chartVersion: string): boolean {
  return /^v?\d+\.\d+\.\d+(?:[-+]\S*)?$/.test(chartVersion);
}

/**
 * Returns true if two versions of a chart name the same content. The build metadata counts, because Flux puts the commit
 * or the digest of the chart's source there.
 */
export function isSameBuild(left: string, right: string): boolean {
  return left.replace(/^v/, "") === right.replace(/^v/, "");
}

/** Returns the version without a leading "v" and without build metadata. */
export function plainVersion(version: string): string {
  return version.replace(/^v/, "").replace(/\+.*$/, "");
}
