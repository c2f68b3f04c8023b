import { cpSync, existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { JobScript, ScriptRun } from "./jobScript.ts";

/** The tools with which a Job's script changes a volume. */
const CHANGING = ["cp", "ln", "mkdir", "mv", "rm", "rmdir"];

/**
 * Runs a Job's script, and saves the volume before and after each change, as a kill at that moment would
 * leave it.
 */
export function keepStates(script: JobScript, bao: string): ScriptRun & { states: readonly string[] } {
  const folder = join(script.dir, "states");
  rmSync(folder, { recursive: true, force: true });
  const standIn = (tool: string) => `
PATH=/usr/bin:/bin
keep() { n=$(ls ${folder} 2> /dev/null | wc -l); mkdir -p ${folder}; cp -a "$DATA" "${folder}/$(printf %03d "$n")"; }
case "$PWD $*" in *"$DATA"*) ;; *) exec ${tool} "$@" ;; esac
keep
${tool} "$@" || exit
keep`;
  const run = script.run(
    bao,
    {},
    { fakes: Object.fromEntries(CHANGING.map((tool) => [tool, standIn(tool)])) },
  );
  const kept = existsSync(folder) ? readdirSync(folder).sort() : [];
  return { ...run, states: distinct(kept.map((name) => join(folder, name))) };
}

/** Removes duplicate states, such as those after one change and before the next. */
export function distinct(folders: readonly string[]): string[] {
  const text = (folder: string) => JSON.stringify([filesOf(folder), foldersOf(folder)]);
  return [...new Map(folders.map((folder) => [text(folder), folder])).values()];
}

/** Puts the volume back into a state that was kept. */
export function putState(script: JobScript, state: string): void {
  rmSync(script.data, { recursive: true });
  cpSync(state, script.data, { recursive: true, preserveTimestamps: true });
}

function foldersOf(folder: string): string[] {
  const all = readdirSync(folder, { recursive: true, withFileTypes: true });
  return all
    .filter((one) => one.isDirectory())
    .map((one) => join(one.parentPath, one.name).slice(folder.length));
}

/** Returns the text of every file below the folder by its path, without the recorded duration of a copy. */
export function filesOf(folder: string): Record<string, string> {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((one) => one.isFile());
  const paths = files.map((file) => join(file.parentPath, file.name)).sort();
  const text = (path: string) => readFileSync(path, "utf8").replace(/"(copyS|s)econds":\d+/g, "");
  return Object.fromEntries(paths.map((path) => [path.slice(folder.length + 1), text(path)]));
}
