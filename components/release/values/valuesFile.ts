import { resolve } from "node:path";
import { replacePrivateFile } from "../../cluster/privateFile";
import { Refused } from "../../run/step";

/**
 * Writes Helm values to the file that the config key `valuesFile` names.
 * @throws Refused if the file cannot be written (F65)
 */
export function writeValuesFile(file: string, text: string): void {
  try {
    replacePrivateFile(resolve(file), text);
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code ?? "unknown";
    throw new Refused(
      `the values could not be written to "${file}" (${code}). Set "openbao-migration:valuesFile" to another path, or remove it`,
      "F65",
    );
  }
}
