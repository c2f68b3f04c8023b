import { execFileSync } from "node:child_process";
import { chmodSync, mkdirSync, realpathSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { KubeConfig } from "../../components/cluster/kubernetesLibrary";
import { PROJECT_ROOT } from "../../components/config/projectRoot";
import { executablesOnPath } from "../../rehearsal/tools/locate";
import { toolPath } from "../../rehearsal/tools/tools";
import { tempFolder } from "./tempFolder";

const NOBODY = 65534;

/** Who runs a command, and with which copy of this project. */
export interface User {
  readonly program: string;
  readonly env: NodeJS.ProcessEnv;
  readonly uid?: number;
  readonly gid?: number;
}

/**
 * The user nobody, whose PATH has what a laptop has: Helm 4 from conda-forge, and neither Go nor util-linux.
 * @param config becomes that user's kubeconfig
 */
export function laptopUser(config: KubeConfig): User {
  const root = tempFolder("laptop");
  const [home, bin, program] = [join(root, "home"), join(root, "bin"), join(root, "program")];
  const plugin = join(home, ".pulumi/plugins/resource-kubernetes-v4.25.0");
  for (const folder of [bin, plugin, join(home, ".kube"), join(home, "tmp")])
    mkdirSync(folder, { recursive: true });
  writeFileSync(join(home, ".kube", "config"), config.exportConfig());
  const run = (command: string, ...args: string[]) =>
    execFileSync(command, args, { stdio: "pipe", timeout: 600_000 });
  run(
    "micromamba",
    "create",
    "--yes",
    "--prefix",
    join(root, "helm"),
    "--override-channels",
    "-c",
    "conda-forge",
    "kubernetes-helm==4.2.0",
  );
  // Copies, because these may lie in root's home.
  run("cp", "-a", PROJECT_ROOT, program);
  run("cp", "-L", toolPath("pulumi-resource-kubernetes"), plugin);
  run(
    "cp",
    "-L",
    process.execPath,
    join(root, "helm/bin/helm"),
    ...["pulumi", "pulumi-language-nodejs", "kubectl"].map(toolPath),
    bin,
  );
  run("cp", "-a", dirname(dirname(realpathSync(executablesOnPath("npm")[0]!))), join(root, "npm"));
  symlinkSync(join(root, "npm/bin/npm-cli.js"), join(bin, "npm"));
  for (const name of ["git", "openssl", "sh", "env"])
    symlinkSync(executablesOnPath(name)[0]!, join(bin, name));
  run("chown", "-R", `${NOBODY}:${NOBODY}`, root);
  chmodSync(root, 0o755);
  // The real plugin of @pulumi/command would be fetched from the internet.
  const env = {
    HOME: home,
    TMPDIR: join(home, "tmp"),
    PATH: bin,
    PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION: "true",
  };
  return { program, env: { ...env, npm_config_update_notifier: "false" }, uid: NOBODY, gid: NOBODY };
}
