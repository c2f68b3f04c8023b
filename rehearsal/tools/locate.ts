import { spawnSync } from "node:child_process";
import { accessSync, constants, existsSync, realpathSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { cacheDir } from "./cache.ts";
import { isStaticBinary } from "./staticBinary.ts";
import { partOf, pluginFolder, type PulumiPlugin, type ToolPart } from "./toolList.ts";
import { versionIn } from "./versionFit.ts";

/** Describes where a tool was found. */
export interface Found {
  /** The path of each of the tool's binaries, keyed by name. */
  readonly paths: Readonly<Record<string, string>>;
  /**
   * The version that the tool reports, or the version in its folder name. It is undefined if the version
   * cannot be determined.
   */
  readonly version: string | undefined;
  readonly from: "PATH" | "system" | "user's plugins" | "cache" | "conda-forge" | "pulumi-home";
}

/**
 * The result of searching for a tool: a usable installation (`found`), and an installation that was rejected,
 * with the reason (`unfit`).
 */
export interface Location {
  readonly found?: Found;
  readonly unfit?: { readonly path: string; readonly why: string };
}

const remembered = new Map<string, Found>();

/** Returns the cache folder for a tool that is built on this machine. */
export function partDir(part: ToolPart): string {
  return cacheDir("tools", `${part.name}-${part.version}`);
}

/** Returns the cache folder for a tool that is downloaded from conda-forge. */
export function condaDir(part: ToolPart): string {
  return cacheDir("tools", `${part.name}-${part.conda?.version}`);
}

/** Returns the project's own Pulumi home, which keeps rehearsals from changing the user's Pulumi home. */
export function pulumiHome(): string {
  return cacheDir("pulumi-home");
}

/**
 * Searches for a tool, preferring the user's own installation if its version is accepted, and then trying the
 * cache. A successful result is memoised.
 */
export function locate(part: ToolPart): Location {
  const key = [part.name, process.env["PATH"], process.env["PULUMI_HOME"], cacheDir()].join("\0");
  const known = remembered.get(key);
  if (known) return { found: known };
  const own = part.plugin ? inUserPlugins(part, part.plugin) : onPath(part);
  const found = own.found ?? inCache(part);
  if (found) remembered.set(key, found);
  return { found, unfit: own.unfit };
}

/**
 * Returns the path of a binary that the rehearsal uses.
 * @throws Error if the binary is not installed yet. `npm run tools` installs it.
 */
export function toolPath(binary: string): string {
  const part = partOf(binary);
  const { found, unfit } = locate(part);
  const path = found?.paths[binary];
  if (path) return path;
  const seen = unfit ? ` ${unfit.path} exists, but ${unfit.why}.` : "";
  throw new Error(`"${binary}" (${part.name} ${part.fit.text}) was not found.${seen} Run: npm run tools`);
}

function onPath(part: ToolPart): Location {
  const dirs = part.besideBinary
    ? besideDirs(part.besideBinary)
    : (part.onlyIn ?? [...pathDirs(), ...(part.alsoIn ?? [])]);
  const paths: Record<string, string> = {};
  for (const binary of part.binaries) {
    const path = dirs.map((dir) => join(dir, binary)).find(isExecutable);
    if (!path) return {};
    paths[binary] = path;
  }
  const first = Object.values(paths)[0] ?? "";
  if (part.staticOnly && !isStaticBinary(first)) return { unfit: { path: first, why: "it is not static" } };
  const version = part.versionArgs ? askVersion(first, part.versionArgs) : undefined;
  if (!part.fit.accepts(version)) {
    const why = `its version is ${version ?? "not readable"}, and ${part.fit.text} is needed`;
    return { unfit: { path: first, why } };
  }
  return { found: { paths, version, from: part.onlyIn ? "system" : "PATH" } };
}

/**
 * Returns the folders of the user's own `binary`. A Pulumi language host is searched for only there, because
 * it is only known to work with the CLI that it was shipped with.
 */
function besideDirs(binary: string): string[] {
  const { found } = locate(partOf(binary));
  const path = found?.paths[binary];
  return path && found.from === "PATH" ? [dirname(path), dirname(realpathSync(path))] : [];
}

function inUserPlugins(part: ToolPart, plugin: PulumiPlugin): Location {
  const homes = [process.env["PULUMI_HOME"], join(homedir(), ".pulumi")];
  for (const home of homes) {
    if (!home || home === pulumiHome()) continue;
    const { found } = inFolder(part, join(home, pluginFolder(plugin)), "user's plugins");
    if (found) return { found: { ...found, version: plugin.version } };
  }
  return {};
}

function inCache(part: ToolPart): Found | undefined {
  if (part.source.kind === "debian") return undefined;
  if (part.source.kind === "go") return inFolder(part, partDir(part), "cache").found ?? fromConda(part);
  if (part.plugin === undefined) return fromConda(part);
  return inFolder(part, join(pulumiHome(), pluginFolder(part.plugin)), "pulumi-home").found;
}

function fromConda(part: ToolPart): Found | undefined {
  const found = part.conda && inFolder(part, condaDir(part), "conda-forge").found;
  return found && { ...found, version: part.conda?.version };
}

function inFolder(part: ToolPart, folder: string, from: Found["from"]): Location {
  const paths = Object.fromEntries(part.binaries.map((binary) => [binary, join(folder, binary)]));
  if (!Object.values(paths).every(isExecutable)) return {};
  return { found: { paths, version: part.version, from } };
}

/** Returns every executable with this name on PATH, in PATH order. */
export function executablesOnPath(binary: string): string[] {
  return pathDirs()
    .map((dir) => join(dir, binary))
    .filter(isExecutable);
}

function pathDirs(): string[] {
  const dirs = (process.env["PATH"] ?? "").split(delimiter);
  return dirs.filter((dir) => dir !== "" && !dir.startsWith(cacheDir("tools")));
}

export function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return existsSync(path) && statSync(path).isFile();
  } catch {
    return false;
  }
}

function askVersion(path: string, args: readonly string[]): string | undefined {
  const answer = spawnSync(path, args, {
    encoding: "utf8",
    timeout: 20_000,
    stdio: ["ignore", "pipe", "pipe"],
  });
  return answer.error ? undefined : versionIn(`${answer.stdout}\n${answer.stderr}`);
}
