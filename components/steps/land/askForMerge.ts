import { branchState, findRemote } from "../../checkout/committedValues";
import type { MergeRequest } from "../../cluster/stepFacts";
import { AwaitedMerge, branchOf, type ValuesPlace } from "../../run/awaitedMerge";

/**
 * Ends the step with the request to push and merge the Helm values of a stage, as far as that is still to do.
 * @throws AwaitedMerge always
 */
export async function askForMerge(
  place: ValuesPlace,
  stage: MergeRequest["stage"],
  why: string,
): Promise<never> {
  const { git } = place;
  // If the remote cannot be read, the user gets the whole request.
  const state = git && (await branchState(git.checkout, branchOf(git, stage)).catch(() => "local"));
  if (state === "merged") throw new AwaitedMerge(why, { stage, isMerged: true }, place);
  const remote = git && state === "local" ? await findRemote(git.checkout) : undefined;
  throw new AwaitedMerge(why, { stage, ...(remote !== undefined && { remote }) }, place);
}
