import { compareVersions, versionNumbers } from "../../components/text/version.ts";

/** Which versions of a tool the rehearsal accepts. */
export interface VersionFit {
  /** The accepted versions as text, as the tools table prints them. */
  readonly text: string;
  /**
   * Returns true if a version such as "1.34.4" is accepted. `found` is undefined if the version could not be
   * read.
   */
  accepts(found: string | undefined): boolean;
}

/** Accepts every patch release of the given version's minor. */
export function sameMinor(version: string): VersionFit {
  const [major, minor] = versionNumbers(version);
  return {
    text: `${major}.${minor}.x`,
    accepts(found) {
      if (found === undefined) return false;
      const [foundMajor, foundMinor] = versionNumbers(found);
      return foundMajor === major && foundMinor === minor;
    },
  };
}

/** Accepts versions from `from` (inclusive) up to `below` (exclusive). */
export function between(from: string, below: string): VersionFit {
  return {
    text: `>=${from} <${below}`,
    accepts: (found) =>
      found !== undefined && compareVersions(found, from) >= 0 && compareVersions(found, below) < 0,
  };
}

/** Accepts exactly this version. */
export function exactly(version: string): VersionFit {
  return { text: version, accepts: (found) => found !== undefined && compareVersions(found, version) === 0 };
}

/** Accepts any version, even if it cannot be read. */
export const anyVersion: VersionFit = { text: "any", accepts: () => true };

/** Returns the first version number in a tool's output, such as "1.34.4" in "Kubernetes v1.34.4". */
export function versionIn(text: string): string | undefined {
  return /\d+\.\d+(?:\.\d+)*/.exec(text)?.[0];
}
