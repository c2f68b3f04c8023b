import { mkdirSync, readdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../../components/config/projectRoot.ts";

/**
 * Links this checkout's packages into a copy of the project, but not its cache. With a shared cache, each
 * copy would remove the other's bundles, even while another test's step is about to load one.
 */
export function linkPackages(project: string): void {
  const [from, to] = [join(PROJECT_ROOT, "node_modules"), join(project, "node_modules")];
  mkdirSync(to);
  for (const name of readdirSync(from)) if (name !== ".cache") symlinkSync(join(from, name), join(to, name));
}
