/**
 * Returns the options for a property test: all cases in `npm test`, and a tenth in `npm run check` without
 * --all. The cases are the same each time, unless PROPERTY_SEED=NUMBER selects others.
 * @param full the number of cases in `npm test`
 */
export function propertyRuns(full: number): { numRuns: number; seed: number } {
  const numRuns = process.env["PROPERTY_RUNS"] === "tenth" ? Math.ceil(full / 10) : full;
  return { numRuns, seed: Number(process.env["PROPERTY_SEED"] ?? 1) };
}

const SHARES = 5;

/**
 * Declares a long property as several tests, so that each ends well within the usual time limit. Together, they try
 * exactly the cases of `propertyRuns(full)`, because fast-check skips as many cases as `path` says.
 */
export function itInShares(
  title: string,
  full: number,
  test: (runs: { numRuns: number; seed: number; path: string }) => unknown,
): void {
  const { numRuns, seed } = propertyRuns(full);
  const size = Math.ceil(numRuns / SHARES);
  for (let from = 0; from < numRuns; from += size) {
    const to = Math.min(from + size, numRuns);
    it(`${title}: cases ${from + 1} to ${to}`, async () => {
      await test({ numRuns: to - from, seed, path: String(from) });
    });
  }
}
