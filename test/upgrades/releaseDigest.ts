// The version and the digest of the last release, as lastRelease.json has them. Running this file records today's program there.
import { createHash } from "node:crypto";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { programVersion } from "../../components/config/programVersion.ts";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { digestOfProgram } from "../../components/run/evidence/programDigest.ts";

interface Release {
  readonly version: string;
  readonly digest: string;
}

const FILE = join(import.meta.dirname, "lastRelease.json");

/** These files have the config's defaults and the libraries' versions. The stack files are left out, because users edit them. */
const ROOT_FILES = ["Pulumi.yaml", "package.json", "package-lock.json"];

export function lastRelease(): Release {
  return JSON.parse(readFileSync(FILE, "utf8")) as Release;
}

/** Returns the digest of the code that acts on a cluster, the rehearsal and the package's own files. */
export function releaseDigest(root: string): string {
  const hash = createHash("sha256").update(digestOfProgram(root));
  const files = ["package", "rehearsal"]
    .flatMap((folder) => readdirSync(join(root, folder), { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .map((entry) => relative(root, join(entry.parentPath, entry.name)))
    // A rehearsal leaves Helm's cache in a hidden folder.
    .filter((file) => !/\/\.|\.md$/.test(file));
  for (const file of [...ROOT_FILES, ...files.sort()])
    hash.update(`\0${file}\0`).update(readFileSync(join(root, file)));
  return hash.digest("hex");
}

if (import.meta.main) {
  const release: Release = { version: programVersion(), digest: releaseDigest(PROJECT_ROOT) };
  writeFileSync(FILE, `${JSON.stringify(release, undefined, 2)}\n`);
}
