// The programs that a rehearsal starts beside itself. An installed package has each of them as a built file in
// dist/, and a checkout runs them from their sources.
import type * as esbuild from "esbuild";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { IS_INSTALLED } from "../../components/config/commands.ts";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";

/** The programs that run as processes on this machine. Each path is below rehearsal/, and has no extension. */
export const PROCESSES = [
  "argoCd/processes",
  "standins/helmController/main",
  "standins/localPathProvisioner/main",
  "standins/networkPolicy/main",
] as const;

/** The programs that are copied into a pod or into Pulumi's plugin folder, and so must contain their libraries. */
export const SCRIPTS = ["load/client/main", "source/issuer", "standins/commandPlugin/main"] as const;

export type OwnProcess = (typeof PROCESSES)[number];
export type OwnScript = (typeof SCRIPTS)[number];

export function sourceOf(program: OwnProcess | OwnScript): string {
  return join(PROJECT_ROOT, "rehearsal", `${program}.ts`);
}

export function builtFileOf(program: OwnProcess | OwnScript): string {
  return join(PROJECT_ROOT, "dist/rehearsal", `${program}.cjs`);
}

/** Returns the arguments with which Node.js runs a program. */
export function nodeArguments(program: OwnProcess): string[] {
  return IS_INSTALLED ? [builtFileOf(program)] : [sourceOf(program)];
}

/** Returns a program and all that it imports as a single JavaScript text. */
export function scriptText(program: OwnScript): string {
  if (IS_INSTALLED) return readFileSync(builtFileOf(program), "utf8");
  // Only a checkout has esbuild.
  const { buildSync } = createRequire(join(PROJECT_ROOT, "package.json"))("esbuild") as typeof esbuild;
  const { outputFiles } = buildSync({
    entryPoints: [sourceOf(program)],
    absWorkingDir: PROJECT_ROOT,
    bundle: true,
    platform: "node",
    target: "node26",
    write: false,
    logLevel: "error",
  });
  return outputFiles[0]!.text;
}
