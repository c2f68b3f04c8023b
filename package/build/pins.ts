// Determines the `dependencies` of the tarball's package.json. npm ignores a package's lock file or shrinkwrap when it
// installs a tarball, so that package.json names the exact version of each package that Pulumi's packages need.

export interface LockedPackage {
  /** The package's real name, if it is installed under an alias. */
  readonly name?: string;
  readonly version: string;
  /** True if only devDependencies need the package. */
  readonly dev?: boolean;
  /** True if the package is a devDependency, and otherwise only an optional peer, which npm does not install. */
  readonly devOptional?: boolean;
}

/** The member `packages` of a lock file: the packages by their folders. The empty name is the project. */
export type LockedPackages = Readonly<Record<string, LockedPackage>>;

/** Returns the name and the version of each package that users install, as `dependencies` would list them. */
export function installedVersions(packages: LockedPackages): (readonly [name: string, version: string])[] {
  return Object.entries(packages)
    .filter(([folder, { dev, devOptional }]) => folder !== "" && dev !== true && devOptional !== true)
    .map(([folder, { name, version }]) => {
      const installedAs = folder.split("node_modules/").at(-1)!;
      return [installedAs, name === undefined || name === installedAs ? version : `npm:${name}@${version}`];
    });
}

/**
 * Returns one exact version for each package that users install. If several versions of a package are needed,
 * it returns the highest, which is the most likely to get another release.
 */
export function pinnedVersions(packages: LockedPackages): Record<string, string> {
  const ascending = installedVersions(packages).sort(
    ([a, first], [b, second]) =>
      a.localeCompare(b, "en") || first.localeCompare(second, "en", { numeric: true }),
  );
  return Object.fromEntries(ascending);
}
