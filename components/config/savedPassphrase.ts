// Finds the passphrase that `init` has generated for a stack, and saved in the user's project.
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";

/**
 * The environment variables that give Pulumi the passphrase for a stack's secrets: either directly, or as the
 * path of a file.
 */
export const PASSPHRASE_VARIABLE = "PULUMI_CONFIG_PASSPHRASE";
export const PASSPHRASE_FILE_VARIABLE = "PULUMI_CONFIG_PASSPHRASE_FILE";

/** Returns the path for a stack's saved passphrase, relative to the project's folder. */
export function passphrasePath(stack: string): string {
  return join(".pulumi-passphrases", stack.split("/").at(-1) ?? stack);
}

/** Returns true if the environment gives Pulumi a passphrase. An empty passphrase is valid. */
export function isPassphraseExported(env: NodeJS.ProcessEnv): boolean {
  return env[PASSPHRASE_VARIABLE] !== undefined || Boolean(env[PASSPHRASE_FILE_VARIABLE]);
}

/**
 * Returns true if the stack has a saved passphrase, and the user has not exported another one. A variable
 * that names the saved file does not count, because the `stage` command sets it for the program and its steps.
 */
export function usesSavedPassphrase(folder: string, stack: string, env: NodeJS.ProcessEnv): boolean {
  const saved = resolve(folder, passphrasePath(stack));
  const named = env[PASSPHRASE_FILE_VARIABLE];
  const isOther = env[PASSPHRASE_VARIABLE] !== undefined || (!!named && resolve(folder, named) !== saved);
  return !isOther && existsSync(saved);
}
