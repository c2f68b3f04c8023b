import { createHash } from "node:crypto";
import { existsSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { stringify } from "yaml";
import { readTextFile } from "../../components/local/textFile.ts";
import { readYamlMaps } from "../source/sourceParts.ts";

const WRITTEN = /^# written: ([0-9a-f]+)\r?\n/m;

function digestOf(body: string): string {
  return createHash("sha256").update(body.replaceAll("\r\n", "\n")).digest("hex").slice(0, 16);
}

/**
 * Writes the derived Helm values to a file beside the stack's config, unless the user has edited that file.
 * @returns the values that the file contains now
 * @throws Error if the file is no longer valid YAML
 */
export function saveValuesUnlessEdited(
  folder: string,
  stack: string,
  derived: object,
): { readonly file: string; readonly values: Record<string, unknown>; readonly isEdited: boolean } {
  const file = join(folder, `rehearsal.${stack.split("/").at(-1)}.values.yaml`);
  const [, digest, body = ""] = existsSync(file) ? readTextFile(file).split(WRITTEN) : [];
  const isEdited = existsSync(file) && digest !== digestOf(body);
  if (!isEdited) {
    const text = stringify(derived, { version: "1.1", lineWidth: 0 });
    const head = [
      `# Helm values that \`rehearse --like ${stack}\` has derived from the live release. They contain no credentials.`,
      "# The rehearsal adds TLS, the seal and the hook, with keys of its own: keep the line tls_disable = 1.",
      "# If you change this file, the next rehearsal uses it unchanged. Delete it to have it derived again.",
      `# written: ${digestOf(text)}`,
    ];
    writeFileSync(file, [...head, text].join("\n"));
  }
  return { file: basename(file), values: readYamlMaps("--like", file)[0] ?? {}, isEdited };
}
