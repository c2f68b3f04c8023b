/** Characters. Pulumi's command plugin reads lines of up to 64 KiB: at a longer one the step would wait for ever. */
const MAX_LINE = 15_000;
/** Characters, as in the journal. */
const MAX_WHY = 2_000;

/** The text with each line cut to what the command plugin reads. */
export function cutLines(text: string): string {
  const cut = (line: string): string => (line.length > MAX_LINE ? `${line.slice(0, MAX_LINE)}...` : line);
  return text.split("\n").map(cut).join("\n");
}

/** A step's report as one line of JSON that the command plugin reads; what is too long for that stands in the journal. */
export function reportLine(report: { readonly why?: string; readonly observed?: unknown }): string {
  const { why, ...rest } = report;
  const said = { ...rest, ...(why !== undefined && { why: why.slice(0, MAX_WHY) }) };
  const line = JSON.stringify(said);
  return line.length > MAX_LINE ? JSON.stringify({ ...said, observed: "in the journal" }) : line;
}

/**
 * Text fit for a report: one line, bounded, without control, bidirectional or unpaired surrogate characters.
 * @param max characters
 */
export function clean(text: string, max = 200): string {
  const cut = text.length > max ? `${text.slice(0, max)}... (${text.length} characters)` : text;
  return cut.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}]/gu, "?");
}

/** A count with its noun: "1 node", "3 nodes", "2 entries". */
export function amount(count: number, noun: string): string {
  return `${count} ${count === 1 ? noun : `${noun.replace(/(?<![aeiou])y$/, "ie")}s`}`;
}
