export interface Count {
  passed: number;
  failed: number;
  skipped: number;
}

/** Reads the counts from mocha's summary. A run that died before its summary counts as one failure. */
export function countOf(output: string, code: number): Count {
  const number = (word: string) => new RegExp(`^\\s*(\\d+) ${word}`, "m").exec(output)?.[1];
  const failed = Number(number("failing") ?? 0) || (code === 0 ? 0 : 1);
  return {
    passed: Number(number("passing") ?? 1 - failed),
    failed,
    skipped: Number(number("pending") ?? 0),
  };
}

/** Returns true if mocha has printed its summary. */
export function hasSummary(output: string): boolean {
  return /^\s*\d+ passing/m.test(output);
}

/** The last line of `npm test`. */
export function totalLine(counts: readonly Count[]): string {
  const sum = (key: keyof Count) => counts.reduce((total, count) => total + count[key], 0);
  return `${sum("passed")} passed, ${sum("failed")} failed, ${sum("skipped")} skipped`;
}

/**
 * Returns mocha's failures, or else the part's last lines. They are repeated at the end, where a truncated
 * log keeps them.
 */
export function failuresOf(output: string): string {
  const summary = /^\s*\d+ failing/m.exec(output);
  return summary === null ? output.split("\n").slice(-20).join("\n") : output.slice(summary.index);
}

/** How many characters of a failure's message are shown beside its title. */
const CAUSE_LENGTH = 500;

/** One line for each of mocha's failures: its suites, its title and how its message begins. */
export function failureLines(output: string): string[] {
  const found = failuresOf(output).matchAll(/^ {2}\d+\) (.*?):$(.*?)(?=^ +at |^ {2}\d+\) |$(?!.))/gms);
  return [...found].map(([, title = "", cause = ""]) =>
    [title.replace(/\s*\n\s*/g, ": "), cause.replace(/\s+/g, " ").trim().slice(0, CAUSE_LENGTH)].join(" => "),
  );
}

/** Returns the lines with which support/needs.ts has explained the skipped tests, each only once. */
export function skipLines(output: string): string[] {
  return [...new Set(output.match(/Some tests were skipped, because .*/g))].sort();
}
