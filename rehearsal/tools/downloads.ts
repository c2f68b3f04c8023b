// Parts that another program fetches, which is quicker than a build: micromamba from conda-forge, and Pulumi its own plugins.
import { rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { cacheDir } from "./cache";
import { runLogged } from "./childProcess";
import { condaDir, executablesOnPath, locate } from "./locate";
import { partOf, type ToolPart } from "./toolList";

/** How a part can be fetched on this machine. */
export interface Download {
  /** Such as "from conda-forge". */
  readonly how: string;
  /** @throws Error with the last lines of the program that failed */
  readonly run: () => Promise<void>;
}

/** Undefined where nothing on this machine can fetch the part. */
export function downloadOf(part: ToolPart): Download | undefined {
  const [micromamba] = executablesOnPath("micromamba");
  if (part.conda !== undefined && micromamba !== undefined)
    return { how: `${part.conda.version} from conda-forge`, run: () => installFromConda(micromamba, part) };
  const pulumi = part.pluginFolder === undefined ? undefined : usersPulumi();
  return pulumi === undefined
    ? undefined
    : { how: `${part.version} by Pulumi`, run: () => installPlugin(pulumi, part) };
}

/** The words after `pulumi` that install a plugin. */
export function pluginArgs({ name, version }: ToolPart): string[] {
  return ["plugin", "install", "resource", name.replace("provider-", ""), version];
}

/** Whoever has to build Pulumi cannot download from its makers, and Pulumi's own switch says so for others. */
function usersPulumi(): string | undefined {
  if (/^(1|true)$/i.test(process.env["PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION"] ?? "")) return undefined;
  const { found } = locate(partOf("pulumi"));
  return found?.from === "PATH" ? found.paths["pulumi"] : undefined;
}

/** Into the user's own Pulumi home: the production stack needs the same plugins. */
function installPlugin(command: string, part: ToolPart): Promise<void> {
  const logFile = cacheDir("tools", "plugins.log");
  return runLogged({ command, args: pluginArgs(part), env: process.env, logFile });
}

/** The binaries are linked last, so an install that was cut off leaves none. */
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
  for (const binary of part.binaries) symlinkSync(join("conda", "bin", binary), join(folder, binary));
}
