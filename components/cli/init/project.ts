// Creates the Pulumi project for the `init` command.
import { copyFileSync, existsSync, mkdirSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { readTextFile } from "../../local/textFile.ts";
import { PROJECT_ROOT } from "../../config/projectRoot.ts";
import { stackFile, stackValues } from "../stackFile.ts";
import { addIgnoreRules } from "../../local/gitIgnore.ts";
import { REHEARSAL_STACK } from "../../config/configSchema.ts";

const SETTINGS = ["Pulumi.yaml", "Pulumi.dev.yaml", "Pulumi.prod.yaml"];
/** These small files in the user's project load the code of the installed package. */
const LAUNCHERS = ["program.cjs", "components/steps/launch.mjs"];
export const PROJECT_FILES: readonly string[] = [...SETTINGS, ...LAUNCHERS];

/** The config values in the Pulumi.prod.yaml that ships with the package. */
const SHIPPED = {
  stage: "network",
  namespace: "openbao",
  release: "openbao",
  rehearsal: JSON.stringify({ stack: REHEARSAL_STACK }),
};

/** Returns true if the folder has a complete Pulumi project of this program. */
export function isProject(folder: string): boolean {
  return ["Pulumi.yaml", ...LAUNCHERS].every((file) => existsSync(join(folder, file)));
}

/**
 * Returns true if `init` may write the stack's config file into an existing project: the project is complete,
 * and that file is either missing or still has only the values that ship with the package.
 */
export function isUnused(folder: string, stack: string): boolean {
  if (!isProject(folder)) return false;
  const file = stackFile(folder, stack);
  if (!existsSync(file)) return true;
  const isCreated = /^(?!config:)\w/m.test(readTextFile(file));
  return !isCreated && isDeepStrictEqual(stackValues(folder, stack), SHIPPED);
}

export function writeProjectFiles(folder: string): void {
  for (const file of SETTINGS) {
    // Only the checkout is a package of ES modules, and needs a launcher for that.
    const text = readTextFile(join(PROJECT_ROOT, file)).replace("main: program.mjs", "main: program.cjs");
    writeFileSync(join(folder, file), text);
  }
  for (const file of LAUNCHERS) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    copyFileSync(join(PROJECT_ROOT, "package/project", file), join(folder, file));
  }
  // The .gitignore is written here, because npm leaves files of that name out of a package.
  addIgnoreRules(join(folder, ".gitignore"), ["node_modules", "openbao-backup.*"]);
}

/** Returns the absolute form of a path that the user has typed. */
export function absolutePath(typed: string): string {
  return resolve(typed.replace(/^~(?=\/)/, homedir()));
}
