import { existsSync } from "node:fs";
import { dirname, join } from "node:path";

/**
 * The project's folder: the nearest folder above this file that contains a Pulumi.yaml. Going up a fixed
 * number of levels would not work, because this code also runs from a bundle in another location.
 */
export const PROJECT_ROOT = findProjectRoot(import.meta.dirname);

function findProjectRoot(folder: string): string {
  if (existsSync(join(folder, "Pulumi.yaml"))) return folder;
  const parent = dirname(folder);
  if (parent === folder) throw new Error(`no Pulumi.yaml in any folder above ${import.meta.dirname}`);
  return findProjectRoot(parent);
}
