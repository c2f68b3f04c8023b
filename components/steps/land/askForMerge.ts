import { findRemote, isBranchMerged } from "../../checkout/committedValues";
import type { MergeRequest } from "../../cluster/stepFacts";
import { AwaitedMerge, branchOf, type ValuesPlace } from "../../run/awaitedMerge";

/**
 * Ends the step with the request to push and merge the Helm values of a stage, unless they are merged already.
 * @throws AwaitedMerge always
 */
export async function askForMerge(
  place: ValuesPlace,
  stage: MergeRequest["stage"],
  why: string,
): Promise<never> {
  const { git } = place;
  // If the remote cannot be read, the user gets the whole request.
  if (git && (await isBranchMerged(git.checkout, branchOf(git, stage)).catch(() => false)))
    throw new AwaitedMerge(why, { stage, isMerged: true }, place);
  const remote = git && (await findRemote(git.checkout));
  throw new AwaitedMerge(why, { stage, ...(remote !== undefined && { remote }) }, place);
}
