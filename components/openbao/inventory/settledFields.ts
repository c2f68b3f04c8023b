import type { JsonObject } from "./inventoryReader.ts";

/** A copy of `data` without the named fields. */
export function without(data: JsonObject, fields: readonly string[]): JsonObject {
  return Object.fromEntries(Object.entries(data).filter(([field]) => !fields.includes(field)));
}

/**
 * Normalises settings so that their digest is the same after a server restart. Empty values are removed,
 * because empty lists and objects become null when the server reloads them (observed with identity groups).
 * Lists of strings are sorted, because their order is not stable. Secret data is never normalised.
 */
export function normaliseSettings(data: JsonObject, drop: readonly string[] = []): JsonObject {
  const kept = Object.entries(without(data, drop)).filter(([, value]) => !isEmpty(value));
  return Object.fromEntries(kept.map(([field, value]) => [field, sorted(value)]));
}

function isEmpty(value: unknown): boolean {
  return value === null || (typeof value === "object" && Object.keys(value).length === 0);
}

function sorted(value: unknown): unknown {
  return Array.isArray(value) && value.every((item) => typeof item === "string") ? [...value].sort() : value;
}
