/**
 * The maximum length of a line of output, in characters. Pulumi's command plugin reads lines of up to 64 KiB,
 * and a longer line would block the step for ever.
 */
const MAX_LINE = 15_000;
/**
 * The maximum length of the error message in a step's report, in characters. The journal has the same limit.
 */
const MAX_WHY = 2_000;

/** Truncates each line of the text to a length that Pulumi's command plugin can read. */
export function cutLines(text: string): string {
  const cut = (line: string): string => (line.length > MAX_LINE ? `${line.slice(0, MAX_LINE)}...` : line);
  return text.split("\n").map(cut).join("\n");
}

/**
 * Formats a step's report as one line of JSON for Pulumi's command plugin. If the line would be too long,
 * `observed` is replaced by a reference to the journal.
 */
export function reportLine(report: { readonly why?: string; readonly observed?: unknown }): string {
  const { why, ...rest } = report;
  const shortened = { ...rest, ...(why !== undefined && { why: why.slice(0, MAX_WHY) }) };
  const line = JSON.stringify(shortened);
  return line.length > MAX_LINE ? JSON.stringify({ ...shortened, observed: "in the journal" }) : line;
}

/**
 * Makes untrusted text safe to print: it truncates the text, and replaces line breaks and control,
 * bidirectional and unpaired surrogate characters with "?".
 * @param max the maximum number of characters to keep
 */
export function clean(text: string, max = 200): string {
  const cut = text.length > max ? `${text.slice(0, max)}... (${text.length} characters)` : text;
  return cut.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}]/gu, "?");
}

/** A count with its noun: "1 node", "3 nodes", "2 entries". */
export function amount(count: number, noun: string): string {
  return `${count} ${count === 1 ? noun : `${noun.replace(/(?<![aeiou])y$/, "ie")}s`}`;
}
