/**
 * Helpers that read fields from untrusted JSON. They never throw: a field of an unexpected type is treated as
 * absent.
 */
import { isMap } from "../config/isMap.ts";

export { isMap };

const MAX_ITEMS = 5000;
const MAX_TEXT = 1000;

type Path = readonly (string | number)[];

export function at(value: unknown, ...path: Path): unknown {
  let node = value;
  for (const part of path) {
    if (typeof node !== "object" || node === null || !Object.hasOwn(node, part)) return undefined;
    node = (node as Record<string | number, unknown>)[part];
  }
  return node;
}

/** Returns the string at `path`, truncated to 1000 characters. */
export function textAt(value: unknown, ...path: Path): string | undefined {
  const found = at(value, ...path);
  return typeof found === "string" ? found.slice(0, MAX_TEXT) : undefined;
}

export function numberAt(value: unknown, ...path: Path): number | undefined {
  const found = at(value, ...path);
  return typeof found === "number" && Number.isFinite(found) ? found : undefined;
}

export function booleanAt(value: unknown, ...path: Path): boolean | undefined {
  const found = at(value, ...path);
  return typeof found === "boolean" ? found : undefined;
}

/** Returns the first 5000 items of the array at `path`, or an empty array if the value is not an array. */
export function listAt(value: unknown, ...path: Path): readonly unknown[] {
  const found = at(value, ...path);
  return Array.isArray(found) ? found.slice(0, MAX_ITEMS) : [];
}

export function textsAt(value: unknown, ...path: Path): readonly string[] {
  return listAt(value, ...path).filter((item): item is string => typeof item === "string");
}

/**
 * Returns the string-valued properties of the object at `path`, such as labels. Keys and values are truncated
 * to 1000 characters.
 */
export function labelsAt(value: unknown, ...path: Path): Readonly<Record<string, string>> {
  const found = at(value, ...path);
  if (!isMap(found)) return {};
  const pairs = Object.entries(found).slice(0, MAX_ITEMS);
  const texts = pairs.filter((pair): pair is [string, string] => typeof pair[1] === "string");
  return Object.fromEntries(texts.map(([key, text]) => [key.slice(0, MAX_TEXT), text.slice(0, MAX_TEXT)]));
}

/** Returns true if `labels` contains every key and value of `selector`. */
export function matches(
  selector: Readonly<Record<string, string>>,
  labels: Readonly<Record<string, string>>,
): boolean {
  return Object.entries(selector).every(
    ([key, value]) => Object.hasOwn(labels, key) && labels[key] === value,
  );
}

export function nameOf(object: unknown): string {
  return textAt(object, "metadata", "name") ?? "";
}

/**
 * Converts an RFC 3339 time to milliseconds since 1970. Returns undefined if the text is not a valid time.
 */
export function timeOf(text: string | undefined): number | undefined {
  const time = text === undefined ? Number.NaN : Date.parse(text);
  return Number.isNaN(time) ? undefined : time;
}

/**
 * Converts a Kubernetes quantity such as "10Gi" or "500M" to a number. Returns undefined if the text is not a
 * quantity.
 */
export function bytesOf(quantity: string): number | undefined {
  const parts = /^(\d+(?:\.\d+)?)(m|k|M|G|T|P|E|Ki|Mi|Gi|Ti|Pi|Ei)?$/.exec(quantity);
  if (parts === null) return undefined;
  const unit = parts[2] ?? "";
  if (unit === "m") return Number(parts[1]) / 1000;
  const power = ["", "k", "M", "G", "T", "P", "E"].indexOf(unit.replace("i", "").replace("K", "k"));
  return Number(parts[1]) * (unit.endsWith("i") ? 1024 : 1000) ** power;
}
