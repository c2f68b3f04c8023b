// `npm run pins`: writes the `dependencies` of package.json again, after a change to one of Pulumi's packages.
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../components/config/projectRoot";
import { pinnedVersions, PULUMI_PACKAGES, type LockedPackages } from "./pins";

type Versions = Readonly<Record<string, string>>;

const read = (file: string): unknown => JSON.parse(readFileSync(join(PROJECT_ROOT, file), "utf8"));
const manifest = read("package.json") as { dependencies: Versions; devDependencies: Versions };

/** Writes `dependencies` to package.json, and returns the packages of the updated lock file. */
function lock(dependencies: Versions): LockedPackages {
  const text = JSON.stringify({ ...manifest, dependencies }, undefined, 2);
  writeFileSync(join(PROJECT_ROOT, "package.json"), `${text}\n`);
  execFileSync("npm", ["install", "--package-lock-only", "--ignore-scripts"], {
    cwd: PROJECT_ROOT,
    stdio: "inherit",
  });
  return (read("package-lock.json") as { packages: LockedPackages }).packages;
}

// The old pins are removed first, so that the lock file loses the packages that only they kept.
const needed = lock(Object.fromEntries(PULUMI_PACKAGES.map((name) => [name, manifest.dependencies[name]!])));
lock(pinnedVersions(needed, Object.keys(manifest.devDependencies)));
