import { cacheDir } from "./cache.ts";
import { BuildClock } from "./buildClock.ts";
import { allowDaemons, hasLeftoverPolicy } from "./daemonPolicy.ts";
import { debianProblem, installPackages } from "./debian.ts";
import { downloadOf, pluginArgs } from "./downloads.ts";
import { buildGoPart, buildNote, goProblem } from "./goBuild.ts";
import { installCommand } from "./installCommands.ts";
import { endLeftBuild } from "./leftBuild.ts";
import { locate } from "./locate.ts";
import { takeLock } from "./lock.ts";
import { linkPlugins, arePluginsLinked } from "./pluginHome.ts";
import { releaseOnSignal } from "./releaseOnSignal.ts";
import { partOf, toolList, type DebianSource, type GoSource, type ToolPart } from "./toolList.ts";
import { amount } from "../../components/text/text.ts";

export { pulumiHome, toolPath } from "./locate.ts";
export { commandPlugin, kubernetesPlugin, pulumiEnv } from "./pluginHome.ts";
export { clientBinaries, fluxBinaries } from "./toolList.ts";

/** Reports tools that are missing and cannot be installed or built on this machine. */
class MissingToolsError extends Error {
  override readonly name = "MissingToolsError";
}

/**
 * The reasons why tools cannot be built or installed on this machine. An undefined field means that there is
 * no such obstacle.
 */
export interface Obstacles {
  readonly platform?: string;
  readonly go?: string;
  readonly debian?: string;
}

/** Something that a run needs and this machine lacks. */
export interface MissingItem {
  readonly what: string;
  /** The command that installs the missing item. */
  readonly command?: string | undefined;
}

/**
 * Downloads, installs or builds each named tool that is missing.
 * @param log receives progress lines
 * @param names the binaries that are needed. The default is every tool in toolList that is not optional.
 * @throws MissingToolsError if a tool is not on PATH and cannot be built or installed
 */
export async function ensureTools(log: (line: string) => void, names?: readonly string[]): Promise<void> {
  const parts = wantedParts(names);
  const wantsPlugins = parts.some((part) => part.plugin);
  const wantsDownload = parts.some((part) => part.conda && !locate(part).found && downloadOf(part));
  const isReady = missingParts(parts).length === 0 && (!wantsPlugins || arePluginsLinked());
  if (isReady && !wantsDownload && !hasLeftoverPolicy()) return;
  throwIfMissing(lackingTools(names));
  const release = await takeLock(cacheDir("tools.lock"), {
    onWait: (holder) =>
      log(`Another run (process ${holder.pid}) is installing the tools; waiting for it ...`),
  });
  const removeHandlers = releaseOnSignal(release);
  try {
    await endLeftBuild(buildNote(), log);
    // Only the owner of the lock installs packages, so an existing policy-rc.d of this project was left by a
    // killed run.
    allowDaemons();
    await download(parts, log);
    throwIfMissing(unobtainableTools(missingParts(parts), findObstacles()));
    await installOrBuild(missingParts(parts), log);
    if (wantsPlugins) linkPlugins();
  } finally {
    removeHandlers();
    release();
  }
}

/** Returns the named tools that are missing and cannot be downloaded, installed or built on this machine. */
export function lackingTools(names?: readonly string[]): MissingItem[] {
  const parts = missingParts(wantedParts(names));
  const needsPulumi = parts.includes(partOf("pulumi"));
  const lacks = parts.filter((part) => downloadOf(part) === undefined);
  // If Pulumi itself is missing, do not list its language host and plugins. Pulumi includes the language host
  // and can install the plugins.
  const own = lacks.filter((part) => !needsPulumi || (part.besideBinary ?? part.plugin) === undefined);
  return own.length === 0 ? [] : unobtainableTools(own, findObstacles());
}

/**
 * Returns the tools in `parts` that cannot be built or installed, each with the reason or with a command that
 * installs it.
 */
export function unobtainableTools(parts: readonly ToolPart[], found: Obstacles): MissingItem[] {
  return parts.flatMap((part) => {
    const why = found.platform ?? (part.source.kind === "go" ? found.go : found.debian);
    if (why === undefined) return [];
    const { unfit } = locate(part);
    const seen = unfit === undefined ? "" : `; found ${unfit.path}, but ${unfit.why}`;
    const command = part.plugin
      ? ["pulumi", ...pluginArgs(part.plugin)].join(" ")
      : installCommand(part.besideBinary ?? part.binaries[0] ?? "");
    const how = part.source.kind === "debian" ? `package ${part.source.package}` : part.binaries.join(", ");
    const what = `${part.name} ${part.fit.text}${command === undefined ? ` (${how}): ${why}` : seen}`;
    return [{ what, command }];
  });
}

/** Formats a message that lists everything that is missing, each item with its install command. */
export function missingToolsMessage(lacks: readonly MissingItem[]): string {
  const lines = lacks.flatMap(({ what, command }) => [`  ${what}`, ...(command ? [`      ${command}`] : [])]);
  const otherWays = [
    "The tools without an install command must be built, which needs root on Debian, and Go. You can avoid building a cluster:",
    "put Docker and kind on PATH, or pass --context NAME for a disposable cluster (kind, k3d or Talos with three nodes).",
  ];
  return [
    `This machine lacks ${lacks.length === 1 ? "one thing" : `${lacks.length} things`} for the rehearsal:`,
    ...lines,
    ...(lacks.every(({ command }) => command !== undefined) ? [] : otherWays),
    "Then run the same command again.",
  ].join("\n");
}

/** Throws a MissingToolsError that lists the missing items, if there are any. */
export function throwIfMissing(lacks: readonly MissingItem[]): void {
  if (lacks.length > 0) throw new MissingToolsError(missingToolsMessage(lacks));
}

/**
 * Downloads each missing tool that can be downloaded. A failure is only logged, because the tool is then
 * built or replaced by its stand-in.
 */
async function download(parts: readonly ToolPart[], log: (line: string) => void): Promise<void> {
  for (const part of parts) {
    const isThere = locate(part).found !== undefined;
    const method = isThere ? undefined : downloadOf(part);
    if (method === undefined) continue;
    log(`Installing ${part.name} ${method.how} ...`);
    await method.run().catch((error: unknown) => log(`The download failed: ${(error as Error).message}`));
  }
}

function wantedParts(names: readonly string[] | undefined): readonly ToolPart[] {
  if (!names) return toolList.filter((part) => part.optional !== true);
  const wanted = new Set(names.map(partOf));
  return toolList.filter((part) => wanted.has(part));
}

/**
 * Returns the tools that are not installed. A tool with a stand-in is never missing, because the stand-in
 * needs only this checkout.
 */
function missingParts(parts: readonly ToolPart[]): readonly ToolPart[] {
  return parts.filter((part) => part.source.kind !== "stand-in" && !locate(part).found);
}

function findObstacles(): Obstacles {
  if (process.platform !== "linux")
    return { platform: `this system is ${process.platform}, and Linux is needed` };
  return { go: goProblem(), debian: debianProblem() };
}

async function installOrBuild(parts: readonly ToolPart[], log: (line: string) => void): Promise<void> {
  const packages = parts.flatMap((part) => (part.source.kind === "debian" ? [part.source.package] : []));
  if (packages.length > 0) {
    log(`Installing ${amount(packages.length, "Debian package")}: ${packages.join(", ")}`);
    await installPackages(packages, log);
    verifyInstalled(parts.filter((part) => part.source.kind === "debian"));
  }
  const builds = parts.filter((part): part is ToolPart & { source: GoSource } => part.source.kind === "go");
  const clock = new BuildClock(builds);
  for (const [index, part] of builds.entries()) {
    const started = Date.now();
    const seconds = (): number => Math.round((Date.now() - started) / 1000);
    log(
      `Building ${index + 1} of ${builds.length}: ${part.name} ${part.version} (${part.binaries.join(", ")}); ${clock.describeTimeLeft(part)} ...`,
    );
    await buildGoPart(part, part.source, () => log(`  ... ${clock.describeTimeLeft(part, seconds())}`));
    verifyInstalled([part]);
    clock.recordBuild(part, seconds());
    log(`Built ${part.name} in ${seconds()} s`);
  }
}

function verifyInstalled(parts: readonly ToolPart[]): void {
  for (const part of parts) {
    const { found, unfit } = locate(part);
    if (found) continue;
    const seen = unfit ? `${unfit.path}, but ${unfit.why}` : "nothing";
    const how = part.source.kind === "debian" ? installedFrom(part.source) : "its build";
    throw new Error(`After ${how}, ${part.name} ${part.fit.text} was expected; found ${seen}.`);
  }
}

function installedFrom(source: DebianSource): string {
  return `installing the Debian package ${source.package}`;
}
