import { resolve } from "node:path";
import { replacePrivateFile } from "../../local/privateFile.ts";
import { Refused } from "../../run/step.ts";
import { ignoreOutput } from "../../local/gitIgnore.ts";
import { fileHasCredential } from "../../openbao/config/literalCredentials.ts";
import { ONLY_FOR_MIGRATED_SERVERS } from "../../chart/modes.ts";

/**
 * Writes Helm values to the file that the config key `valuesFile` names, below a comment for whoever copies
 * them. Git ignores the file if the values contain a credential.
 * @returns warnings for the user
 * @throws Refused if the file cannot be written (F65)
 */
export function writeValuesFile(file: string, text: string): string[] {
  const warnings = fileHasCredential(text)
    ? [
        ...ignoreOutput(file),
        `Git ignores "${file}", because it contains a credential. Keep a copy where you keep other secrets.`,
      ]
    : [];
  try {
    replacePrivateFile(resolve(file), `# ${ONLY_FOR_MIGRATED_SERVERS}\n${text}`);
    return warnings;
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code ?? "unknown";
    throw new Refused(
      `the values could not be written to "${file}" (${code}). Set "openbao-migration:valuesFile" to another path, or remove it`,
      "F65",
    );
  }
}
