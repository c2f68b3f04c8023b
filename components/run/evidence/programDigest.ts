import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../config/projectRoot.ts";

/** The packages that the program imports or is built with. The other packages in package.json are tools for its development. */
export const PROGRAM_PACKAGES: readonly string[] = [
  "@kubernetes/client-node",
  "@pulumi/command",
  "@pulumi/kubernetes",
  "@pulumi/pulumi",
  "diff",
  "esbuild",
  "js-yaml",
  "log-update",
  "tar-stream",
  "wrap-ansi",
  "yaml",
  "zod",
];

interface Manifest {
  readonly version?: string;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
}

let cachedDigest: string | undefined;

/**
 * Returns the SHA-256 of all code that can act on a cluster: its entry points, config.ts, the source
 * files below components/, and the versions of the program and of its packages. Tests, documentation, the rehearsal
 * and development tools are not included. It is computed once per process.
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
  for (const file of ["program.mjs", "program.cjs", "index.ts", "config.ts", ...files.sort()]) {
    hash.update(`${file}\0${sha256(readFileSync(join(root, file)))}\n`);
  }
  const { version, dependencies, devDependencies } = JSON.parse(
    readFileSync(join(root, "package.json"), "utf8"),
  ) as Manifest;
  const packages = PROGRAM_PACKAGES.map((name) => devDependencies?.[name] ?? dependencies?.[name]);
  return hash.update(JSON.stringify({ version, packages })).digest("hex");
}

function sha256(bytes: Buffer): string {
  return createHash("sha256").update(bytes).digest("hex");
}
