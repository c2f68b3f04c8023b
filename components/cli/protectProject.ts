import { readdirSync } from "node:fs";
import type { MigrationConfig } from "../config/configSchema.ts";
import { parseConfig } from "../config/readConfig.ts";
import { readableConfig } from "../config/readableConfig.ts";
import { ignoreSensitiveFiles } from "../run/sensitiveFiles.ts";
import { stackValues } from "./stackFile.ts";

/**
 * Makes Git ignore the sensitive files of all stacks in the current folder, if it is a project of this program.
 * @returns warnings for the user
 */
export function protectProject(): string[] {
  const stacks = readdirSync(".").flatMap((name) => /^Pulumi\.(.+)\.yaml$/.exec(name)?.[1] ?? []);
  const configs = stacks.flatMap((stack) => configOf(stack) ?? []);
  return configs.length === 0 ? [] : ignoreSensitiveFiles(configs);
}

function configOf(stack: string): MigrationConfig | undefined {
  try {
    const values = stackValues(process.cwd(), stack);
    return Object.keys(values).length === 0 ? undefined : readableConfig(parseConfig(values));
  } catch {
    // A command that uses this stack reports what is wrong with its file.
    return undefined;
  }
}
