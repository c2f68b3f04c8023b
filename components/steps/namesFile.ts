import { resolve } from "node:path";
import { setConfig, type Command } from "../config/commands.ts";
import { replacePrivateFile } from "../local/privateFile.ts";
import type { StepContext } from "../run/step.ts";

/**
 * Writes the names of the differing entries to the file that `inventory.namesFile` names, if it is set. A
 * name may itself be confidential, so no other output has the names. A relative path is resolved against the
 * user's project, where Pulumi runs each step. If the file cannot be written, that is logged and the step
 * continues.
 */
export function writeNames(ctx: StepContext<"namesFile">, namesOf: () => readonly string[]): void {
  const file = ctx.input.namesFile;
  if (file === undefined) return;
  const names = namesOf();
  try {
    replacePrivateFile(resolve(file), names.map((name) => `${name}\n`).join(""));
    if (names.length > 0) ctx.log(`"${file}" lists the names of the items that differ`);
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code ?? "unknown";
    ctx.log(
      `the names of the items that differ could not be written to "${file}" (${code}); name another path in openbao-migration:inventory.namesFile`,
    );
  }
}

/** Returns the part of a remedy that says where the names are, or how to get them. */
export function whereNamesAre({ namesFile }: StepContext<"namesFile">["input"]): (string | Command)[] {
  if (namesFile !== undefined) return [`The names are in "${namesFile}".`];
  return [
    "Names may be confidential, so they are not shown. To have the next run write them to a file:",
    setConfig({ "inventory.namesFile": "differences.txt" }),
  ];
}
