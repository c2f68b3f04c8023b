import { escapeForGo } from "../../text/toYaml.ts";

/**
 * Returns values as the text of a file that Helm reads. JSON is valid YAML, and leaves no doubt about a value's type.
 * The final line break matters: without it, Helm 4.0 to 4.2 drop a last line whose length is a multiple of 4,096 bytes.
 */
export function helmText(values: unknown): string {
  return `${escapeForGo(JSON.stringify(values))}\n`;
}
