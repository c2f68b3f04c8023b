import { mkdirSync, readdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../../components/config/projectRoot";

/**
 * Gives a copy of the project the packages of this checkout, but not its cache. Each copy removes the other's bundles from a
 * shared cache, also while a step of another test is about to load one.
 */
export function linkPackages(project: string): void {
  const [from, to] = [join(PROJECT_ROOT, "node_modules"), join(project, "node_modules")];
  mkdirSync(to);
  for (const name of readdirSync(from)) if (name !== ".cache") symlinkSync(join(from, name), join(to, name));
}
