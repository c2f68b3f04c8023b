import { existsSync, lstatSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, normalize } from "node:path";
import { assertInside, simulateCommits } from "./changeSet.ts";
import type { LandPlan } from "./landPlan.ts";
import type { CheckoutState } from "./checkoutState.ts";
import { changeGit, git } from "./git.ts";
import { refusal } from "../run/landRefusal.ts";
import { plannedCommits } from "./commits.ts";
import { temporaryPathFor } from "../local/privateFile.ts";
import { git as gitCommand } from "../config/commands.ts";

/**
 * The uncommitted changes in the working tree, divided into the leftovers of a killed run of this program and
 * other people's changes.
 */
export interface Leftovers {
  /** Tracked files whose content is exactly what this program would write. */
  readonly edited: readonly string[];
  /** New files that this program has created but not committed yet. */
  readonly made: readonly string[];
  /** Temporary files that were written but never renamed to their final name. */
  readonly drafts: readonly string[];
  /** Changes that somebody else has made. */
  readonly others: readonly string[];
}

/**
 * These match the status letters of `git status`: EDITED for a modified tracked file, NEW for a file that is
 * not in HEAD.
 */
const EDITED = /^[ M]{2}$/;
const NEW = /^(\?\?|A[ M])$/;

/**
 * Classifies the uncommitted changes. A file counts as the leftover of a killed run if its content is what
 * this program would write.
 */
export async function classifyChanges(
  { checkout, current, changes }: CheckoutState,
  plan: LandPlan,
): Promise<Leftovers> {
  const files = plannedCommits(plan).flatMap((commit) => commit.files.map((file) => normalize(file)));
  const drafts = new Set(files.map(temporaryPathFor));
  const onBranch = current === plan.branch;
  const found = {
    edited: [] as string[],
    made: [] as string[],
    drafts: [] as string[],
    others: [] as string[],
  };
  for (const { state, path } of changes) {
    const ours = async (): Promise<boolean> =>
      onBranch && files.includes(path) && (await hasPlannedContent(checkout, plan, path));
    if (state === "??" && drafts.has(path)) found.drafts.push(path);
    else if (EDITED.test(state) && (await ours())) found.edited.push(path);
    else if (NEW.test(state) && (await ours())) found.made.push(path);
    else found.others.push(path);
  }
  return found;
}

/** @throws LandRefusal that lists the uncommitted changes that somebody else has made, if there are any. */
export function refuseForeignChanges(checkout: string, { others }: Pick<Leftovers, "others">): void {
  if (others.length === 0) return;
  const more = others.length > 10 ? ` and ${others.length - 10} more` : "";
  throw refusal(
    checkout,
    `there are changes that are not committed (${others.slice(0, 10).join(", ")}${more}), which could get into the new commits`,
    "Commit or stash them",
    ["To stash them:", gitCommand("-C", checkout, "stash", "--include-untracked")],
  );
}

/**
 * Refuses to edit a file that is ignored by git, or marked skip-worktree or assume-unchanged. `git status`
 * does not report changes in such a file, so a user's edit would be committed together with ours, or be lost.
 * @throws LandRefusal if a file of the planned commits is hidden in this way.
 */
export async function refuseHidden(checkout: string, plan: LandPlan): Promise<void> {
  const files = plannedCommits(plan).flatMap((commit) => commit.files.map((file) => normalize(file)));
  const listed = await git(checkout, "--literal-pathspecs", "ls-files", "-v", "-z", "--", ...files);
  const letters = new Map(listed.split("\0").map((entry) => [entry.slice(2), entry[0]]));
  for (const file of files) {
    const letter = letters.get(file);
    if (letter === "H" || lstatSync(join(checkout, file), { throwIfNoEntry: false }) === undefined) continue;
    assertInside(checkout, file);
    if (letter === undefined)
      throw refusal(
        file,
        "git ignores this file, so its change would never get into a commit",
        "Remove it from .gitignore, and commit it",
      );
    const flag = letter === "S" ? "--no-skip-worktree" : "--no-assume-unchanged";
    const wrong =
      "this file is marked skip-worktree or assume-unchanged, so an uncommitted change of yours could get into the new commits";
    throw refusal(file, wrong, `Run git update-index ${flag} ${file}, and commit or stash your own changes`);
  }
}

/**
 * Returns true if the file's content equals the result of one of the planned commits, applied in order to
 * HEAD. A run may have been killed after writing any of them.
 */
async function hasPlannedContent(checkout: string, plan: LandPlan, path: string): Promise<boolean> {
  assertInside(checkout, path);
  // Line endings in the working tree may differ from those in the commit (core.autocrlf).
  const normalizeLineEnds = (text: string): string => text.replaceAll("\r\n", "\n");
  const live = normalizeLineEnds(readFileSync(join(checkout, path), "utf8"));
  const steps = await simulateCommits(checkout, plan, "HEAD");
  return steps.some(({ after }) =>
    [...after].some(([file, text]) => normalize(file) === path && normalizeLineEnds(text) === live),
  );
}

/**
 * Reverts this program's uncommitted edits and deletes its new and temporary files. Nothing is lost, because
 * the same content is generated again.
 */
export async function discardLeftovers(
  checkout: string,
  { edited, made, drafts }: Pick<Leftovers, "edited" | "made" | "drafts">,
): Promise<void> {
  for (const draft of drafts) rmSync(join(checkout, draft), { force: true });
  if (made.length > 0) {
    await changeGit(
      checkout,
      "--literal-pathspecs",
      "rm",
      "--cached",
      "--quiet",
      "--ignore-unmatch",
      "--",
      ...made,
    );
    for (const file of made) rmSync(join(checkout, file), { force: true });
  }
  if (edited.length === 0) return;
  await changeGit(checkout, "--literal-pathspecs", "restore", "--staged", "--worktree", "--", ...edited);
}

/**
 * Replaces a file atomically. The next run could not tell whether a half-written file is this program's or
 * the user's.
 */
export function replaceFile(path: string, text: string): void {
  const draft = temporaryPathFor(path);
  const mode = existsSync(path) ? lstatSync(path).mode & 0o777 : 0o644;
  mkdirSync(dirname(path), { recursive: true });
  // Remove whatever is at the temporary path first. If it were a symbolic link, the content would be written
  // to the link's target.
  rmSync(draft, { force: true });
  writeFileSync(draft, text, { mode, flag: "wx" });
  renameSync(draft, path);
}
