import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../config/projectRoot";

let cachedDigest: string | undefined;

/**
 * Returns the SHA-256 of all code that can act on a cluster: program.cjs, index.ts, config.ts, the source
 * files below components/ and the pinned package versions. Tests, documentation and the rehearsal are not
 * included. It is computed once per process.
 */
export function programDigest(): string {
  cachedDigest ??= digestOfProgram(PROJECT_ROOT);
  return cachedDigest;
}

/** Computes the digest of the program in the project folder `root`. Exported for tests. */
export function digestOfProgram(root: string): string {
  const files = readdirSync(join(root, "components"), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && /\.(ts|mjs|cjs|sh)$/.test(entry.name))
    .map((entry) => join(entry.parentPath, entry.name).slice(root.length + 1));
  const hash = createHash("sha256");
  for (const file of ["program.cjs", "index.ts", "config.ts", ...files.sort()]) {
    hash.update(`${file}\0${sha256(readFileSync(join(root, file)))}\n`);
  }
  const { version, dependencies, devDependencies } = JSON.parse(
    readFileSync(join(root, "package.json"), "utf8"),
  ) as {
    version?: unknown;
    dependencies?: unknown;
    // These include the libraries that are built into the package.
    devDependencies?: unknown;
  };
  return hash.update(JSON.stringify({ version, dependencies, devDependencies })).digest("hex");
}

function sha256(bytes: Buffer): string {
  return createHash("sha256").update(bytes).digest("hex");
}
