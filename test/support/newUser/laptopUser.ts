import { execFileSync } from "node:child_process";
import { chmodSync, mkdirSync, realpathSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { KubeConfig } from "../../../components/cluster/kubernetesLibrary.ts";
import { PROJECT_ROOT } from "../../../components/config/projectRoot.ts";
import { executablesOnPath } from "../../../rehearsal/tools/locate.ts";
import { partOf, pluginFolder } from "../../../rehearsal/tools/toolList.ts";
import { toolPath } from "../../../rehearsal/tools/tools.ts";
import { Outside } from "../../contract/outside.ts";
import { newestTools } from "./newestTools.ts";
import { tempFolder } from "../tempFolder.ts";
import { installStandIn } from "../../../rehearsal/tools/commandStandIn.ts";

const NOBODY = 65534;

/** Who runs a command, and with which copy of this project. */
export interface User {
  readonly program: string;
  /** The folder in which the user types commands. */
  readonly project: string;
  readonly env: NodeJS.ProcessEnv;
  readonly uid?: number;
  readonly gid?: number;
}

function run(command: string, ...args: string[]): void {
  execFileSync(command, args, { stdio: "pipe", timeout: 600_000 });
}

/** Packs a copy of this checkout, because packing builds into it, and installs that tarball in `project`. */
function installPackage(project: string): void {
  const outside = new Outside();
  try {
    const repository = outside.repository();
    symlinkSync(join(PROJECT_ROOT, "node_modules"), join(repository, "node_modules"));
    const [file = ""] = outside
      .must(repository, "npm", "pack", "--silent", "--pack-destination", project)
      .split("\n");
    outside.must(project, "npm", "install", `./${file}`);
  } finally {
    outside.remove();
  }
}

/**
 * The user nobody, whose PATH has neither Docker, Go nor util-linux. Only a user who rehearses has Helm 4 and kubectl.
 * The package is installed in that user's project.
 * @param config becomes that user's kubeconfig
 */
export function laptopUser(config: KubeConfig, task: "rehearses" | "migrates" = "rehearses"): User {
  const root = tempFolder("laptop");
  const [home, bin, project] = [join(root, "home"), join(root, "bin"), join(root, "project")];
  const plugin = join(home, ".pulumi", pluginFolder(partOf("pulumi-resource-kubernetes").plugin!));
  for (const folder of [bin, project, plugin, join(home, ".kube"), join(home, "tmp")])
    mkdirSync(folder, { recursive: true });
  writeFileSync(join(home, ".kube", "config"), config.exportConfig());
  if (task === "rehearses") run("cp", "-L", join(newestTools()[0]!, "helm"), toolPath("kubectl"), bin);
  else installStandIn(join(plugin, "../resource-command-v1.2.1/pulumi-resource-command"));
  installPackage(project);
  // These are copied, because the originals may be in root's home folder.
  run("cp", "-L", toolPath("pulumi-resource-kubernetes"), plugin);
  run("cp", "-L", process.execPath, ...["pulumi", "pulumi-language-nodejs"].map(toolPath), bin);
  run("cp", "-a", dirname(dirname(realpathSync(executablesOnPath("npm")[0]!))), join(root, "npm"));
  for (const name of ["npm", "npx"]) symlinkSync(join(root, `npm/bin/${name}-cli.js`), join(bin, name));
  for (const name of ["git", "openssl", "sh", "env"])
    symlinkSync(executablesOnPath(name)[0]!, join(bin, name));
  run("chown", "-R", `${NOBODY}:${NOBODY}`, root);
  chmodSync(root, 0o755);
  // The real plugin of @pulumi/command would be fetched from the internet.
  const env = {
    HOME: home,
    TMPDIR: join(home, "tmp"),
    PATH: bin,
    // The account nobody has no home folder, which is where Pulumi would look.
    ...(task === "migrates" && {
      PULUMI_HOME: join(home, ".pulumi"),
      PULUMI_BACKEND_URL: `file://${home}`,
      PULUMI_SKIP_UPDATE_CHECK: "true",
      PULUMI_NODEJS_TRANSPILE_ONLY: "true",
    }),
    PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION: "true",
  };
  const program = join(project, "node_modules/openbao-raft-migration");
  return { program, project, env: { ...env, npm_config_update_notifier: "false" }, uid: NOBODY, gid: NOBODY };
}
