import type { GitValues } from "../release/landing.ts";
import type { StepInput } from "../run/stepInput.ts";
import { hasRemote, readCommittedValues, valuesAt } from "./committedValues.ts";
import { landFiles } from "./landPlan.ts";

/** Returns the reader for the Helm values in the configured checkout, or undefined if there is no checkout. */
export function gitValuesOf(input: StepInput<"git">): GitValues | undefined {
  const { git, release, namespace } = input;
  if (git === undefined) return undefined;
  const files = { ...git, ...landFiles(git, input), release, namespace };
  return {
    hasRemote: () => hasRemote(git.checkout),
    at: (commit, variables) => valuesAt({ ...files, ...variables }, commit),
    newest: (variables) => readCommittedValues({ ...files, ...variables }),
  };
}
