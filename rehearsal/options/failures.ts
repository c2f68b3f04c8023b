/** The failures that a rehearsal can cause after stage land, in the order in which it causes them. */
export const FAILURES = [
  "sealed-follower",
  "drained-node",
  "killed-leader",
  "frozen-leader",
  "lost-node",
] as const;
export type FailureName = (typeof FAILURES)[number];

export const DEFAULT_FAILURES: readonly FailureName[] = ["sealed-follower", "killed-leader"];

/** Parses the value of `--failures`. Returns undefined if the text is not valid. */
export function parseFailures(text: string): readonly FailureName[] | undefined {
  if (text === "all") return FAILURES;
  if (text === "none") return [];
  const words = new Set(text.split(","));
  const named = FAILURES.filter((name) => words.has(name));
  return named.length === words.size ? named : undefined;
}
