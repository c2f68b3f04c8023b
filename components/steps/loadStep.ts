// Finds a step by the name that the plan and Pulumi's state use for it. The step `x` is the export `x` of the
// file `x.ts`, in any folder below components/steps.
import { readdirSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, join, sep } from "node:path";
import { PROJECT_ROOT } from "../config/projectRoot.ts";
import type { Step } from "../run/step.ts";

const require = createRequire(import.meta.url);
const FILES = readdirSync(join(PROJECT_ROOT, "components/steps"), { recursive: true, encoding: "utf8" });

/** Returns the path of a step's file, relative to components/steps, or undefined if there is no such file. */
export function findStepFile(script: string): string | undefined {
  return FILES.find((path) => basename(path) === `${script}.ts`);
}

/** Loads the step of that name. Returns undefined if there is no such file, or if the file is not a step. */
export function findStep(script: string): Step | undefined {
  const file = findStepFile(script);
  if (file === undefined) return undefined;
  const path = file.slice(0, -".ts".length).replaceAll(sep, "/");
  // esbuild bundles every file that matches this template, and evaluates a file only when it is required.
  const step = (require(`./${path}.ts`) as Record<string, Step | undefined>)[script];
  return step?.observe === undefined ? undefined : step;
}

/** Loads a step that the table of all steps (run/plan.ts) names. */
export function loadStep(script: string): Step {
  const step = findStep(script);
  if (step === undefined) throw new Error(`no file ${script}.ts exports a step of that name; this is a bug`);
  return step;
}
