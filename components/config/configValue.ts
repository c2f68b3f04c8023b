// Prepares config values for validation, and formats them for error messages.

/** The size limit of a stack's config file. */
export const MAX_CONFIG_BYTES = 1_000_000;

/**
 * Returns a plain copy of the values in which any member named `length` that is an object has become text.
 * zod's `min` and `max` compare the `length` of any value that has one, and would crash on an object that
 * cannot be converted to a number (F62).
 */
export function sanitizeLengths(raw: Readonly<Record<string, unknown>>): Record<string, unknown> {
  return JSON.parse(JSON.stringify(raw), (key, value: unknown) =>
    key === "length" && typeof value === "object" ? JSON.stringify(value) : value,
  ) as Record<string, unknown>;
}

/**
 * Describes a value without revealing it. A user may have put the unseal key itself into
 * `keySecret.unsealKey`, and it must not end up in a log.
 */
export function describeRedacted(value: unknown): string {
  if (typeof value === "object" && value !== null)
    return `${Array.isArray(value) ? "a list" : "an object"}, which is not shown: it may contain the unseal key or the token`;
  if (typeof value !== "string") return formatValue(value);
  return `a text of ${value.length} characters, which is not shown: it may be the unseal key or the token`;
}

/** Formats a value as one line of JSON, cut off after 120 characters. */
export function formatValue(value: unknown): string {
  if (value === undefined) return "nothing";
  const text = JSON.stringify(value) ?? String(value);
  return text.length > 120 ? `${text.slice(0, 120)}... (${text.length} characters)` : text;
}
