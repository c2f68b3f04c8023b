import { z } from "zod";
import { bareSchema } from "./configPath.ts";
import { isMap } from "./isMap.ts";

/**
 * Converts a config value to the type that the schema expects for its key. This is needed in both directions:
 * Pulumi passes each top-level value as text, and YAML turns unquoted text into a number, boolean or date,
 * although a namespace "123" must stay text. A value that cannot be converted without guessing is left
 * unchanged, and the schema then rejects it.
 */
export function typedValue(schema: unknown, value: unknown): unknown {
  const wanted = bareSchema(schema);
  if (!(wanted instanceof z.ZodType)) return value;
  if (isText(wanted)) return asText(value);
  // The only union in the schema is one name or a list of names. Pick the option that matches the value.
  if (wanted instanceof z.ZodUnion)
    return typedValue(
      wanted.options.find((one) => one instanceof z.ZodArray === Array.isArray(value)),
      value,
    );
  const given = typeof value === "string" ? fromText(value) : value;
  if (wanted instanceof z.ZodArray && Array.isArray(given))
    return given.map((one) => typedValue(wanted.element, one));
  if (!isMap(given)) return given;
  if (wanted instanceof z.ZodRecord) return typedMembers(given, () => wanted.valueType);
  if (!(wanted instanceof z.ZodObject)) return given;
  return typedMembers(given, (key) => (Object.hasOwn(wanted.shape, key) ? wanted.shape[key] : undefined));
}

/**
 * Converts the members of an object. A known member with the value null counts as not set, as usual in YAML.
 * An unknown member is kept, so that the schema rejects it.
 */
function typedMembers(map: Readonly<Record<string, unknown>>, schemaOf: (key: string) => unknown) {
  const members = Object.entries(map).map(([key, one]) => [key, typedValue(schemaOf(key), one)] as const);
  return Object.fromEntries(members.filter(([key, one]) => one !== null || schemaOf(key) === undefined));
}

function isText({ type }: z.ZodType): boolean {
  return type === "string" || type === "enum";
}

function asText(value: unknown): unknown {
  // YAML reads 2.10 as 2.1, and rounds long numbers. The original text is then lost, so only booleans and
  // safe integers are converted back to text. The schema rejects other numbers.
  if (typeof value === "boolean" || Number.isSafeInteger(value)) return String(value);
  // Pulumi passes an unquoted YAML date as "2026-01-31 00:00:00 +0000 UTC".
  return typeof value === "string" ? value.replace(/^(\d{4}-\d\d-\d\d) 00:00:00 \+0000 UTC$/, "$1") : value;
}

function fromText(text: string): unknown {
  if (!/^(?:[[{]|true$|false$|null$|-?\d+(?:\.\d+)?$)/.test(text)) return text;
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}
