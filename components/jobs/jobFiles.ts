import type { V1Volume } from "@kubernetes/client-node";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../config/projectRoot.ts";
import { SOURCE_KINDS } from "../sources/sourceKinds.ts";

/** The scripts that know the files of a kind of source are in its folder. In a pod, all are in /job. */
export const SCRIPT_FOLDERS = ["jobs", ...SOURCE_KINDS.map(({ folder }) => `sources/${folder}`)].map(
  (folder) => join(PROJECT_ROOT, "components", folder),
);

/** Returns the path of a Job's script. @throws Error unless exactly one folder has it */
export function scriptPath(name: string): string {
  const [path, other] = SCRIPT_FOLDERS.map((folder) => join(folder, name)).filter(existsSync);
  if (path === undefined || other !== undefined)
    throw new Error(`expected one script ${name}; this is a bug`);
  return path;
}

/**
 * Scripts that every Job needs: each script sources prelude.sh, which sources the replacements for find,
 * xargs and cmp.
 */
const SHARED = ["prelude.sh", "bashTools.sh"];

/** Prefix of the pod annotations that contain a Job's files. */
const FILE_ANNOTATION = "openbao-raft-migration/";

/** Returns the pod annotations that contain a Job's files. `files` maps each file name to its text. */
export function fileAnnotations(files: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(files).map(([name, text]) => [FILE_ANNOTATION + name, text]));
}

/**
 * Returns the volume that mounts a Job's file annotations as files, through the downward API. If the Job has
 * secret files, the volume also mounts the Secret that has the Job's name.
 */
export function filesVolume(
  { name, secretFiles }: { readonly name: string; readonly secretFiles?: object },
  files: readonly string[],
): Partial<V1Volume> {
  const downwardAPI = {
    items: files.map((file) => ({
      path: file,
      fieldRef: { fieldPath: `metadata.annotations['${FILE_ANNOTATION}${file}']` },
    })),
  };
  return secretFiles === undefined
    ? { downwardAPI }
    : { projected: { sources: [{ downwardAPI }, { secret: { name } }] } };
}

interface Scripts {
  readonly script: string;
  readonly sourcedScripts?: readonly string[];
  readonly files?: Readonly<Record<string, string>>;
}

/**
 * Reads a Job's script and the scripts that it sources, and returns their texts by file
 * name. It skips a script that the Job brings in its own `files`.
 */
export function readJobScripts({ script, sourcedScripts = [], files }: Scripts): Record<string, string> {
  const own = [script, ...sourcedScripts, ...SHARED].filter((name) => files?.[name] === undefined);
  return Object.fromEntries(own.map((name) => [name, scriptText(name)]));
}

/** The gate builds every Job for its dry runs, and the Jobs share most of their scripts. */
const scriptTexts = new Map<string, string>();

function scriptText(name: string): string {
  const text = scriptTexts.get(name) ?? readFileSync(scriptPath(name), "utf8");
  scriptTexts.set(name, text);
  return text;
}
