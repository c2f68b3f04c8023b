import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { cacheDir } from "../../../rehearsal/tools/cache.ts";
import { executablesOnPath } from "../../../rehearsal/tools/locate.ts";
import { tempFolder } from "../tempFolder.ts";

/**
 * Installs what a new user has today: Helm 4 and the newest Node, both from conda-forge.
 * @returns the folder with these programs, or no folder if micromamba is not on PATH
 */
export function newestTools(): string[] {
  if (executablesOnPath("micromamba").length === 0) return [];
  const prefix = join(tempFolder("newest"), "conda");
  const where = ["--root-prefix", cacheDir("tools", "micromamba"), "--prefix", prefix];
  const what = ["--override-channels", "--channel", "conda-forge", "kubernetes-helm=4", "nodejs"];
  execFileSync("micromamba", ["create", "--yes", ...where, ...what], { stdio: "pipe", timeout: 600_000 });
  return [join(prefix, "bin")];
}
