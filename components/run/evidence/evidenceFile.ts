// The evidence of `rehearse --like STACK`, in a file beside that stack's config: so it reaches the stack with any backend.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { readTextFile } from "../../cluster/textFile";
import { parseEvidence } from "./evidence";

/** The file's name. */
export function evidenceFile(stack: string): string {
  return `rehearsal.${stack.split("/").at(-1)}.evidence.json`;
}

/** @returns undefined if the project's folder has no such file */
export function readEvidenceFile(
  folder: string,
  stack: string,
): ReturnType<typeof parseEvidence> | undefined {
  const name = evidenceFile(stack);
  if (!existsSync(join(folder, name))) return undefined;
  try {
    const parsed = parseEvidence(JSON.parse(readTextFile(join(folder, name))));
    return "fault" in parsed ? { fault: `${name}: ${parsed.fault}` } : parsed;
  } catch {
    return { fault: `${name} cannot be read as JSON` };
  }
}
