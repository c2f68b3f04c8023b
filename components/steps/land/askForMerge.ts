import { findRemote } from "../../checkout/committedValues.ts";
import type { MergeRequest } from "../../cluster/stepFacts.ts";
import { AwaitedMerge, type ValuesPlace } from "../../run/awaitedMerge.ts";

/**
 * Ends the step with the request to push and merge the Helm values of a stage.
 * @throws AwaitedMerge always
 */
export async function askForMerge(
  place: ValuesPlace,
  stage: MergeRequest["stage"],
  why: string,
): Promise<never> {
  const remote = place.git && (await findRemote(place.git.checkout));
  throw new AwaitedMerge(why, { stage, ...(remote !== undefined && { remote }) }, place);
}
