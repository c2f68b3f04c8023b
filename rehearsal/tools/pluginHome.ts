import {
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
} from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { noSignUpEnv } from "../../components/config/pulumiSignUp.ts";
import { installStandIn, STAND_IN_MARK, isStandInInstalled } from "./commandStandIn.ts";
import { installHostLauncher, isHostLauncherCurrent, languageHost } from "./hostLauncher.ts";
import { locate, pulumiHome, toolPath } from "./locate.ts";
import { partOf, pluginFolder, type ToolPart } from "./toolList.ts";

/** Which implementation of the command plugin is installed in the project's Pulumi home. */
export type CommandPlugin = "real" | "stand-in" | "missing";

/**
 * Installs the plugins into the project's Pulumi home. Real plugins are symlinked. If there is no real
 * command plugin, its stand-in is installed, replacing any stand-in that was built from other sources.
 */
export function linkPlugins(): void {
  linkKubernetesPlugin();
  installHostLauncher();
  const command = partOf("pulumi-resource-command");
  const { found } = locate(command);
  const real = found?.from === "user's plugins" ? found.paths["pulumi-resource-command"] : undefined;
  if (real) link(real, pluginPath(command));
  else if (commandPlugin() !== "real" && !isStandInInstalled(pluginPath(command)))
    installStandIn(pluginPath(command));
}

/**
 * Links the Kubernetes plugin into the project's Pulumi home.
 * @param version the version that a program asks for, if that is not today's
 */
export function linkKubernetesPlugin(version?: string): void {
  const binary = "pulumi-resource-kubernetes";
  link(toolPath(binary), pluginPath(partOf(binary), version));
}

/** Reports whether the Kubernetes plugin is the one that Pulumi has downloaded, or the older release that is built here. */
export function kubernetesPlugin(): "real" | "stand-in" {
  return locate(partOf("pulumi-resource-kubernetes")).found?.from === "cache" ? "stand-in" : "real";
}

/** Reports whether the project's Pulumi home contains the real command plugin, the stand-in, or neither. */
export function commandPlugin(): CommandPlugin {
  const text = readStart(pluginPath(partOf("pulumi-resource-command")));
  if (text === undefined) return "missing";
  return text.includes(STAND_IN_MARK) ? "stand-in" : "real";
}

/**
 * Returns true if the plugins are already installed as `linkPlugins` would install them, so that nothing needs
 * to be written.
 */
export function arePluginsLinked(): boolean {
  const kubernetes = partOf("pulumi-resource-kubernetes");
  const wanted = locate(kubernetes).found?.paths["pulumi-resource-kubernetes"];
  if (!wanted || linkTarget(pluginPath(kubernetes)) !== wanted || !isHostLauncherCurrent()) return false;
  const command = partOf("pulumi-resource-command");
  const real = locate(command).found;
  if (real?.from === "user's plugins")
    return linkTarget(pluginPath(command)) === real.paths["pulumi-resource-command"];
  return commandPlugin() === "real" || isStandInInstalled(pluginPath(command));
}

/**
 * The environment that makes every pulumi process use the project's tools and no network.
 * @throws when the CLI or the language host is not there yet.
 */
export function pulumiEnv(): NodeJS.ProcessEnv {
  const tools = [toolPath("pulumi"), languageHost()].map(dirname);
  // A folder such as /usr/bin can contain both Pulumi and an older Node, so it must come after this Node's folder.
  const dirs = [
    ...tools.filter((dir) => !existsSync(join(dir, "node"))),
    dirname(process.execPath),
    ...tools,
  ];
  return {
    PATH: [...new Set(dirs), process.env["PATH"] ?? ""].join(delimiter),
    ...noSignUpEnv(),
    PULUMI_HOME: pulumiHome(),
    PULUMI_SKIP_UPDATE_CHECK: "true",
    PULUMI_AUTOMATION_API_SKIP_VERSION_CHECK: "true",
    PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION: "true",
    // An old language host that ignores the project's runtime options would type-check the program before
    // every run. `npm run check` already does that.
    PULUMI_NODEJS_TRANSPILE_ONLY: "true",
    // The program sets the provider's option enablePatchForce, which a plugin older than 4.29 only reads from here.
    ...(kubernetesPlugin() === "stand-in" && { PULUMI_K8S_ENABLE_PATCH_FORCE: "true" }),
  };
}

function pluginPath({ name, plugin, binaries }: ToolPart, version?: string): string {
  if (plugin === undefined) throw new Error(`${name} is not a Pulumi plugin; this is a bug`);
  const folder = pluginFolder({ ...plugin, version: version ?? plugin.version });
  return join(pulumiHome(), folder, binaries[0] ?? "");
}

function link(target: string, path: string): void {
  if (target === path || linkTarget(path) === target) return;
  mkdirSync(dirname(path), { recursive: true });
  const fresh = `${path}.${process.pid}`;
  rmSync(fresh, { force: true });
  symlinkSync(target, fresh);
  renameSync(fresh, path);
}

function linkTarget(path: string): string | undefined {
  try {
    return lstatSync(path).isSymbolicLink() ? readlinkSync(path) : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Returns the text of a plugin file that is small enough to be the stand-in's launcher script. Returns "" for
 * a large file or a symlink, which is a real plugin, and undefined if the plugin is missing.
 */
function readStart(path: string): string | undefined {
  try {
    // statSync follows symlinks, so a dangling link to a plugin that the user has removed counts as missing.
    return statSync(path).size > 4096 || linkTarget(path) ? "" : readFileSync(path, "utf8");
  } catch {
    return undefined;
  }
}
