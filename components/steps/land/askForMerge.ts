import { findRemote } from "../../checkout/committedValues";
import type { MergeRequest } from "../../cluster/stepFacts";
import { AwaitedMerge } from "../../run/awaitedMerge";
import type { StepContext } from "../../run/step";

/**
 * Ends the step with the request to push and merge the Helm values of a stage.
 * @throws AwaitedMerge always
 */
export async function askForMerge(
  { input }: StepContext<"git">,
  stage: MergeRequest["stage"],
  why: string,
): Promise<never> {
  const remote = input.git && (await findRemote(input.git.checkout));
  throw new AwaitedMerge(why, { stage, ...(remote !== undefined && { remote }) }, input);
}
