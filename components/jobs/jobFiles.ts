import type { V1Volume } from "@kubernetes/client-node";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { PROJECT_ROOT } from "../config/projectRoot";

const SCRIPTS = join(PROJECT_ROOT, "components/jobs");
/** Every script reads in the prelude, which reads in the stand-ins for find, xargs and cmp. */
const SHARED = ["prelude.sh", "bashTools.sh"];

/** Prefix of the annotations that hold the files. */
export const FILE_ANNOTATION = "openbao-raft-migration/";

/** The pod's annotations that hold a Job's files, given as name -> text. */
export function fileAnnotations(files: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(Object.entries(files).map(([name, text]) => [FILE_ANNOTATION + name, text]));
}

/** The volume that shows those annotations as files, and beside them the Secret of the Job's name where it has one. */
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
  readonly reads?: readonly string[];
  readonly files?: Readonly<Record<string, string>>;
}

/** A Job's script and those that it reads in, as name -> text, but for those among its own files. */
export function ownScripts({ script, reads = [], files }: Scripts): Record<string, string> {
  const own = [script, ...reads, ...SHARED].filter((name) => files?.[name] === undefined);
  return Object.fromEntries(own.map((name) => [name, readFileSync(join(SCRIPTS, name), "utf8")]));
}
