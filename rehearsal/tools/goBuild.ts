import { spawnSync } from "node:child_process";
import {
  chmodSync,
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { basename, join } from "node:path";
import { cacheDir } from "./cache.ts";
import { runLogged } from "./childProcess.ts";
import { partDir } from "./locate.ts";
import type { GoSource, Insertion, ToolPart } from "./toolList.ts";
import { isAtLeast } from "../../components/text/version.ts";

const PARTIAL = ".partial-";

/**
 * The linker drops the debug information, so the compiler need not make it. Every build must use the same flags, or it
 * compiles Go's standard library again.
 */
export const COMPILER_FLAGS: readonly string[] = ["-trimpath", "-gcflags=all=-dwarf=false"];

/** Returns the path of the file that records the pid of the running build. */
export const buildNote = (): string => cacheDir("tools.build");

/** The oldest Go that the pinned modules are built with. */
const OLDEST_GO = "1.27";

/** Returns the reason why Go cannot be used on this machine, or undefined if it can. */
export function goProblem(): string | undefined {
  const wanted = `${OLDEST_GO} or newer is needed to build`;
  const answer = spawnSync("go", ["version"], { encoding: "utf8" });
  if (answer.error) return `Go was not found on PATH; ${wanted}`;
  if (answer.status !== 0) return `"go version" failed: ${answer.stderr.trim()}`;
  // A development build of Go reports a version such as "devel go1.25-abc", which this pattern also matches.
  const found = /\bgo(\d+\.\d+)/.exec(answer.stdout)?.[1];
  if (found === undefined)
    return `the version of Go is unknown, because "go version" prints ${JSON.stringify(answer.stdout.trim())}; ${wanted}`;
  // An older Go cannot be relied on to download a newer toolchain, because versions before 1.21 do not
  // support the toolchain directive.
  return isAtLeast(found, OLDEST_GO) ? undefined : `the Go on PATH is ${found}; ${wanted}`;
}

/**
 * Builds a tool from its Go module into the cache. The binaries are renamed into place at the end, so an
 * interrupted build leaves no binary. Go's build cache keeps what was already compiled.
 * @param onHeartbeat called every 30 seconds
 * @throws Error with the last lines of the build log if the build fails
 */
export async function buildGoPart(part: ToolPart, source: GoSource, onHeartbeat: () => void): Promise<void> {
  const target = partDir(part);
  const logFile = join(target, "build.log");
  const partial = join(target, `${PARTIAL}${process.pid}`);
  sweepPartials(target);
  rmSync(logFile, { force: true });
  mkdirSync(partial, { recursive: true });
  const workDir = copyModule(part, source);
  const env = buildEnv();
  const run = (args: readonly string[]): Promise<void> =>
    runLogged({ command: "go", args, cwd: workDir, env, logFile, onHeartbeat, note: buildNote() });
  try {
    copyBesideMain(source, workDir, env);
    for (const insertion of source.insertions ?? [])
      await run(["mod", "edit", `-replace=${insertion.module}=${changedCopy(insertion, workDir, env)}`]);
    const output = part.binaries.length === 1 ? join(partial, part.binaries[0] ?? "") : `${partial}/`;
    const ldflags = `-s -w ${source.ldflags}`;
    await run(["build", ...COMPILER_FLAGS, "-ldflags", ldflags, "-o", output, ...source.packages]);
    if (source.keepFolder) keepFolder(source.keepFolder, workDir, env, partial, target);
    for (const binary of part.binaries) renameSync(join(partial, binary), join(target, binary));
  } finally {
    rmSync(partial, { recursive: true, force: true });
    rmSync(workDir, { recursive: true, force: true });
  }
}

/**
 * Copies the Go module to a work folder, so that neither go nor the added schema.json changes the checkout.
 */
function copyModule(part: ToolPart, source: GoSource): string {
  const workDir = cacheDir("work", part.name);
  rmSync(workDir, { recursive: true, force: true });
  cpSync(join(import.meta.dirname, "go", source.module), workDir, { recursive: true });
  return workDir;
}

function copyBesideMain({ besideMain, packages }: GoSource, workDir: string, env: NodeJS.ProcessEnv): void {
  if (besideMain === undefined) return;
  copyFileSync(
    inModule(besideMain, workDir, env),
    join(workDir, packages[0] ?? ".", basename(besideMain.path)),
  );
}

/**
 * Copies a folder from a Go dependency next to the tool's binary. This runs before the binary is moved into
 * place, so the folder exists whenever the binary does.
 */
function keepFolder(
  folder: NonNullable<GoSource["keepFolder"]>,
  workDir: string,
  env: NodeJS.ProcessEnv,
  partial: string,
  target: string,
): void {
  const draft = join(partial, folder.as);
  copyWritable(inModule(folder, workDir, env), draft);
  rmSync(join(target, folder.as), { recursive: true, force: true });
  renameSync(draft, join(target, folder.as));
}

/**
 * Copies a Go dependency into the work folder, after go has verified its checksum, and makes the insertion there.
 * @returns the path of the copy, relative to the work folder
 * @throws Error unless the file has the place of the insertion exactly once
 */
function changedCopy(
  { module, path, after, text }: Insertion,
  workDir: string,
  env: NodeJS.ProcessEnv,
): string {
  const copy = join("changed", module);
  copyWritable(inModule({ module, path: "." }, workDir, env), join(workDir, copy));
  const file = join(workDir, copy, path);
  const pieces = readFileSync(file, "utf8").split(after);
  if (pieces.length !== 2)
    throw new Error(`${path} of ${module} has "${after}" ${pieces.length - 1} times; expected it once.`);
  writeFileSync(file, pieces.join(after + text));
  return `./${copy}`;
}

/** Copies a folder out of Go's module cache. The cache is read-only, and a plain copy would inherit that mode. */
function copyWritable(from: string, to: string): void {
  cpSync(from, to, { recursive: true });
  chmodSync(to, 0o755);
  for (const entry of readdirSync(to, { recursive: true, withFileTypes: true }))
    chmodSync(join(entry.parentPath, entry.name), entry.isDirectory() ? 0o755 : 0o644);
}

/**
 * Returns the path of a file or folder inside a dependency of the Go module, downloading the dependency if
 * necessary.
 */
function inModule(
  wanted: { readonly module: string; readonly path: string },
  workDir: string,
  env: NodeJS.ProcessEnv,
): string {
  const args = ["mod", "download", "-json", wanted.module];
  const answer = spawnSync("go", args, { cwd: workDir, env, encoding: "utf8", maxBuffer: 1 << 24 });
  const dir = answer.status === 0 ? (JSON.parse(answer.stdout) as { Dir?: string }).Dir : undefined;
  const found = join(dir ?? "", wanted.path);
  if (!dir || !existsSync(found)) {
    throw new Error(
      `${wanted.path} of ${wanted.module} was not found (${answer.stderr.trim()}); it is part of the module.`,
    );
  }
  return found;
}

/**
 * Returns the environment for go. The user's GOFLAGS are kept, except for -mod and -modfile, which would let
 * go change or bypass the pinned checksums.
 */
function buildEnv(): NodeJS.ProcessEnv {
  const flags = (process.env["GOFLAGS"] ?? "")
    .split(/\s+/)
    .filter((flag) => flag && !/^--?mod(file)?=/.test(flag));
  const env: NodeJS.ProcessEnv = { ...process.env, CGO_ENABLED: "0", GOWORK: "off" };
  delete env["GOFLAGS"];
  return flags.length > 0 ? { ...env, GOFLAGS: flags.join(" ") } : env;
}

function sweepPartials(target: string): void {
  if (!existsSync(target)) return;
  for (const entry of readdirSync(target)) {
    if (entry.startsWith(PARTIAL)) rmSync(join(target, entry), { recursive: true, force: true });
  }
}
