// Reads the evidence file, which tells a production stack that its rehearsal has passed. `rehearse --like
// STACK` rehearses with that stack's config, and saves the file next to the config. A file works with every
// Pulumi backend.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { readTextFile } from "../../local/textFile.ts";
import { parseEvidence } from "./evidence.ts";

/** Returns the name of the file that tells a stack that its rehearsal has passed. */
export function evidenceFile(stack: string): string {
  return `rehearsal.${stack.split("/").at(-1)}.evidence.json`;
}

/**
 * Reads and validates the file that tells a stack that its rehearsal has passed. Returns undefined if
 * `folder` has no such file.
 */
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
