// Skips tests that need more than Node, Git and a POSIX shell, and says why. In CI, a skipped unit test fails (parts.ts).
import { executablesOnPath } from "../../rehearsal/tools/locate.ts";
import { hasProc } from "../../rehearsal/tools/processTable.ts";

const CONDITIONS: Readonly<Record<string, () => boolean>> = {
  Linux: () => process.platform === "linux" && hasProc(),
  root: () => process.getuid?.() === 0,
};

const announced = new Set<string>();

/**
 * Returns mocha's `describe` and `it`, or their forms that skip if the machine lacks something.
 * @param wanted "Linux", "root", the name of a program on PATH, or a description together with whether it is there
 */
export function needs(...wanted: readonly (string | readonly [what: string, isThere: boolean])[]): {
  readonly describe: Mocha.PendingSuiteFunction;
  readonly it: Mocha.PendingTestFunction;
} {
  const [missing] = wanted.flatMap((one) => {
    if (typeof one !== "string") return one[1] ? [] : one[0];
    return (CONDITIONS[one]?.() ?? executablesOnPath(one).length > 0) ? [] : one;
  });
  if (missing === undefined) return { describe, it };
  // test/all.ts repeats this line before its count.
  if (!announced.has(missing)) console.log(`Some tests were skipped, because they need ${missing}.`);
  announced.add(missing);
  return { describe: describe.skip, it: it.skip };
}
