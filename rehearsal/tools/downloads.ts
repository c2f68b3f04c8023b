// Downloads tools through other programs, which is faster than building them. micromamba downloads packages
// from conda-forge, and Pulumi downloads its own plugins.
import { rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { noSignUpEnv } from "../../components/config/pulumiSignUp.ts";
import { cacheDir } from "./cache.ts";
import { runLogged } from "./childProcess.ts";
import { condaDir, executablesOnPath, locate } from "./locate.ts";
import { partOf, type PulumiPlugin, type ToolPart } from "./toolList.ts";

/** A method of downloading a tool on this machine. */
export interface Download {
  /** Describes the download in a progress message, such as "1.34.3 from conda-forge". */
  readonly how: string;
  /**
   * Downloads the tool.
   * @throws Error with the last output lines of the program that failed
   */
  readonly run: () => Promise<void>;
}

/** Returns a method of downloading the tool, or undefined if no program on this machine can download it. */
export function downloadOf(part: ToolPart): Download | undefined {
  const [micromamba] = executablesOnPath("micromamba");
  if (part.conda !== undefined && micromamba !== undefined)
    return { how: `${part.conda.version} from conda-forge`, run: () => installFromConda(micromamba, part) };
  const { plugin } = part;
  const pulumi = plugin && usersPulumi();
  return plugin === undefined || pulumi === undefined
    ? undefined
    : { how: `${plugin.version} by Pulumi`, run: () => installPlugin(pulumi, plugin) };
}

/** Returns the arguments for the `pulumi` command that installs a plugin. */
export function pluginArgs({ name, version }: PulumiPlugin): string[] {
  return ["plugin", "install", "resource", name, version];
}

/**
 * Returns the path of the user's own Pulumi if it can be used to download plugins. It is undefined if Pulumi
 * had to be built here, which implies no access to Pulumi's servers, or if
 * PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION is set.
 */
function usersPulumi(): string | undefined {
  if (/^(1|true)$/i.test(process.env["PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION"] ?? "")) return undefined;
  const { found } = locate(partOf("pulumi"));
  return found?.from === "PATH" ? found.paths["pulumi"] : undefined;
}

/** Installs a plugin into the user's own Pulumi home, because the real migration needs the same plugins. */
function installPlugin(command: string, plugin: PulumiPlugin): Promise<void> {
  const logFile = cacheDir("tools", "plugins.log");
  return runLogged({ command, args: pluginArgs(plugin), env: { ...process.env, ...noSignUpEnv() }, logFile });
}

/**
 * Installs a tool from conda-forge. The binaries are linked last, so an interrupted installation is not
 * mistaken for a complete one.
 */
async function installFromConda(command: string, part: ToolPart): Promise<void> {
  const folder = condaDir(part);
  const prefix = join(folder, "conda");
  rmSync(folder, { recursive: true, force: true });
  const where = ["--root-prefix", cacheDir("tools", "micromamba"), "--prefix", prefix];
  const what = [
    "--override-channels",
    "--channel",
    "conda-forge",
    `${part.conda?.package}==${part.conda?.version}`,
  ];
  const logFile = join(folder, "install.log");
  await runLogged({ command, args: ["create", "--yes", ...where, ...what], env: process.env, logFile });
  for (const binary of part.binaries)
    symlinkSync(join("conda", "bin", part.conda?.binary ?? binary), join(folder, binary));
}
