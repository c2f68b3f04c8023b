import type { V1Volume } from "@kubernetes/client-node";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../config/projectRoot.ts";
import type { SourceKind, SourceStore } from "../sources/sourceKind.ts";
import { FILES_AT_ROOT } from "../sources/fileStorage/fileStorage.ts";

/** Returns the folders with the scripts for this kind of old store. In a pod, all scripts are in /job. */
export function scriptFolders({ folder }: SourceKind): string[] {
  return ["jobs", `sources/${folder}`].map((one) => join(PROJECT_ROOT, "components", one));
}

/** Returns the path of a Job's script. @throws Error unless exactly one folder has it */
export function scriptPath(name: string, kind = FILES_AT_ROOT.kind): string {
  const [path, other] = scriptFolders(kind)
    .map((folder) => join(folder, name))
    .filter(existsSync);
  if (path === undefined || other !== undefined)
    throw new Error(`expected one script ${name} for ${kind.name}; this is a bug`);
  return path;
}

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
  readonly source?: SourceStore | undefined;
  readonly files?: Readonly<Record<string, string>>;
}

/** Matches a command that sources or runs another script. */
const USES_SCRIPT = /(?<=(?:\.|\/bin\/sh) \/job\/)\w+\.sh/g;

/**
 * Returns a Job's script and all that it uses, by file name, and the file that names the folder of the old store. It skips a
 * script that the Job brings in its own `files`.
 */
export function readJobScripts({ script, source = FILES_AT_ROOT, files }: Scripts): Record<string, string> {
  const texts: Record<string, string> = source.folder === "" ? {} : { folder: source.folder };
  // The loop also visits the names that it adds.
  const names = new Set([script]);
  for (const name of names) {
    const text = files?.[name] ?? (texts[name] = scriptText(name, source.kind));
    for (const [used] of text.matchAll(USES_SCRIPT)) names.add(used);
  }
  return texts;
}

/** The gate builds every Job for its dry runs, and the Jobs share most of their scripts. */
const scriptTexts = new Map<string, string>();

function scriptText(name: string, kind: SourceKind): string {
  return scriptTexts.getOrInsertComputed(`${kind.folder}/${name}`, () =>
    readFileSync(scriptPath(name, kind), "utf8"),
  );
}
