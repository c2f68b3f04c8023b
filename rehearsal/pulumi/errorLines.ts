const SHOWN = 300;
/** Also "TypeError:" and "Error:", but no field of JSON, such as "error": null. */
const SAYS_ERROR = /(?:^|[^\w"'`-])\w*error:/i;
/** How Pulumi marks a resource that failed, counts the errors at one, and sums them up; "0 errors" is none. */
const FAILED = /\*\*[^*]*\bfailed\b[^*]*\*\*|\w+:[\w/]+:\w+ .*\b[1-9]\d* errors?\b|^\s*[1-9]\d* errored\b/;
const GATE_PROBLEM = /Fix these first:\s+- (.*)/;

/** Pure: the lines of an output that tell of an error. */
export function errorLines(output: string): string[] {
  const lines = output.split("\n").filter((line) => SAYS_ERROR.test(line) || FAILED.test(line));
  return lines.map((line) => line.trim().slice(0, SHOWN));
}

/** Why a run did not go on, in the words that a person reads there: those of its step or of the gate, or else its last lines. */
export function reasonOf(output: string): string {
  const whys = [...output.matchAll(/"why":("(?:[^"\\]|\\.)*")/g)];
  const why = whys.at(-1)?.[1];
  if (why !== undefined) return String(JSON.parse(why));
  return GATE_PROBLEM.exec(output)?.[1] ?? output.trim().slice(-300);
}
