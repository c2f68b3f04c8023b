import { lstatSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { mutating } from "../cluster/failpoint.ts";
import { assertInside, assertNoLinkLeadsOut, filesToChange } from "./changeSet.ts";
import type { LandPlan } from "./landPlan.ts";
import type { Texts } from "./texts.ts";
import { assertUsable, readCheckoutState } from "./checkoutState.ts";
import { commitFiles, fallbackIdentityArgs, switchTo } from "./commit.ts";
import { git } from "./git.ts";
import {
  refuseHidden,
  refuseForeignChanges,
  replaceFile,
  classifyChanges,
  discardLeftovers,
} from "./leftovers.ts";
import { renderedValues } from "./renderedValues.ts";
import { plannedCommits, type PlannedCommit } from "./commits.ts";

export type { LandPlan } from "./landPlan.ts";

export interface LandResult {
  readonly branch: string;
  /** The subjects of the commits that this run made. Empty if an earlier run had made them all. */
  readonly commits: readonly string[];
  /**
   * The subjects of all planned commits, with their notes for reviewers, whether this run or an earlier run
   * made them. `files` lists their files.
   */
  readonly themes: readonly string[];
  readonly files: readonly string[];
  /** Files that these commits changed, inside the checkout. */
  readonly changed: readonly string[];
  /** The branch's newest commit. */
  readonly head: string;
  /** The HelmRelease's values as Flux would render them from the branch. With an override, only its values. */
  readonly values: Record<string, unknown>;
}

/**
 * Makes the planned commits in the checkout, and pushes nothing. A second run finds nothing to do. If a run
 * was killed between writing a file and committing it, the next run continues from there.
 * @throws LandRefusal, before anything is written, if the checkout is missing, has uncommitted changes or an
 * unfinished operation, or has a file that is not supported. Also if git refuses a commit, for example
 * because of a hook or a missing signing key: that edit is then reverted, and earlier commits stay.
 */
export async function land(plan: LandPlan): Promise<LandResult> {
  const checkout = resolve(plan.checkout);
  const state = await readCheckoutState(checkout, plan.branch);
  assertUsable(state, plan.branch);
  const leftovers = await classifyChanges(state, plan);
  refuseForeignChanges(checkout, leftovers);
  // Try the edits in memory first, so that an unsupported file leaves the branch and the working tree
  // untouched.
  const ref = state.branchExists ? `refs/heads/${plan.branch}` : "HEAD";
  const toChange = await filesToChange(checkout, plan, ref);
  await discardLeftovers(checkout, leftovers);
  await refuseHidden(checkout, plan);
  for (const file of toChange) assertNoLinkLeadsOut(checkout, file);
  if (state.current !== plan.branch) await switchTo(checkout, plan.branch, state.branchExists);
  const identityArgs = await fallbackIdentityArgs(checkout);
  const commits: string[] = [];
  const changed = new Set<string>();
  for (const commit of plannedCommits(plan)) {
    // Read the files after switching the branch, and again for each commit, because two commits may edit the
    // same file.
    const before = readTexts(checkout, commit.files);
    const after = [...commit.change(before)].filter(([file, text]) => text !== before.get(file));
    if (after.length === 0) continue;
    for (const [file, text] of after)
      await mutating(`write ${file}`, () => replaceFile(join(checkout, file), text));
    const files = after.map(([file]) => file);
    await commitFiles(
      checkout,
      files,
      files.filter((file) => !before.has(file)),
      commit.subject,
      identityArgs,
    );
    commits.push(commit.subject);
    for (const file of files) changed.add(file);
  }
  return {
    branch: plan.branch,
    commits,
    themes: plannedCommits(plan).map(({ subject, note }) =>
      note === undefined ? subject : `${subject} (${note})`,
    ),
    files: plannedCommits(plan).reduce<string[]>((all, commit) => addedFiles(checkout, all, commit), []),
    changed: [...changed],
    head: await git(checkout, "rev-parse", "HEAD"),
    values:
      plan.override?.values ??
      (await renderedValues(plan, (file) => Promise.resolve(readTexts(checkout, [file]).get(file)))),
  };
}

/**
 * Returns the uncommitted paths that would keep `land` from committing the migration, which are all except
 * the leftovers of a killed run of this program. Writes nothing.
 * @throws LandRefusal if the checkout or a file is missing or not supported.
 */
export async function foreignChanges(plan: LandPlan): Promise<readonly string[]> {
  return (await classifyChanges(await readCheckoutState(resolve(plan.checkout), plan.branch), plan)).others;
}

/** Reads files from the working tree. A file that does not exist is left out of the result. */
function readTexts(checkout: string, files: readonly string[]): Texts {
  return new Map(
    files.flatMap((file) => {
      // Use lstat, so that a dangling symbolic link counts as existing and is refused below.
      if (lstatSync(join(checkout, file), { throwIfNoEntry: false }) === undefined) return [];
      assertInside(checkout, file);
      return [[file, readFileSync(join(checkout, file), "utf8")] as const];
    }),
  );
}

/** Returns the file list `before`, extended by the files that this planned commit writes. */
function addedFiles(checkout: string, before: readonly string[], { files, change }: PlannedCommit): string[] {
  return [...new Set([...before, ...change(readTexts(checkout, files)).keys()])];
}
