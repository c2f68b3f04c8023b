// The normal end of a run that needs the user to get Helm values into Git. The step and `status` give the same advice.
import type { MergeRequest } from "../cluster/stepFacts.ts";
import { git as gitCommand, own, type Command } from "../config/commands.ts";
import type { MigrationConfig } from "../config/configSchema.ts";
import { Refused } from "./step.ts";

export type ValuesPlace = Partial<Pick<MigrationConfig, "git" | "valuesFile">>;

interface Instruction {
  readonly text: string;
  readonly commands: readonly Command[];
}

/** The journal names the remote, and nothing in it may become an option of the printed command. */
const REMOTE_NAME = /^\w[\w./@+-]*$/;

/** A delivery's finding that Git lacks the running values, most likely because nobody has merged them yet. */
export class NotMerged extends Refused {
  constructor(why: string) {
    super(why, "F69");
  }
}

/**
 * Ends a step that waits for a merge. It is shown as waiting, but stored as a refusal, because an "act" entry of
 * step resume would mark the point of no return.
 */
export class AwaitedMerge extends Refused {
  constructor(why: string, merge: MergeRequest, config: ValuesPlace) {
    const { push, repeat } = mergeInstructions(merge, config);
    const remedy = [push ?? [], repeat].flat().flatMap(({ text, commands }) => [text, ...commands]);
    super(why, "F69", remedy);
    this.message = `${why}.`;
    this.observed = { merge };
  }
}

/** Returns the branch to which a stage commits. */
export function branchOf({ branch }: { readonly branch: string }, stage: MergeRequest["stage"]): string {
  return stage === "harden" ? `${branch}-harden` : branch;
}

/** Returns how to push the branch, if that is left to the user, and how to continue from there. */
export function mergeInstructions(
  { stage, remote = "" }: MergeRequest,
  { git, valuesFile }: ValuesPlace,
): { readonly push?: Instruction; readonly repeat: Instruction } {
  const repeatAfter = (action: string): Instruction => ({
    text: `${action}. Then run this command again:`,
    commands: [own("stage", stage === "harden" ? "harden" : "land")],
  });
  if (git === undefined) {
    const values = valuesFile === undefined ? "that stage land prints" : `in ${valuesFile}`;
    return { repeat: repeatAfter(`Add the Helm values ${values} to yours in Git, and push and merge that`) };
  }
  const branch = branchOf(git, stage);
  const apply =
    git.application === undefined ? "" : `, and apply ${git.application} unless Argo CD does that`;
  const repeat = repeatAfter(`Merge branch ${branch} unless you have done so${apply}`);
  if (git.push || !REMOTE_NAME.test(remote)) return { repeat };
  const commands = [gitCommand("-C", git.checkout, "push", remote, branch)];
  return {
    push: { text: "Push the branch with the new Helm values, unless you have done so:", commands },
    repeat,
  };
}
