import { existsSync, realpathSync } from "node:fs";
import { resolve } from "node:path";
import { git, gitRaw, gitErrorText } from "./git.ts";
import { refusal, type LandRefusal } from "../run/landRefusal.ts";
import { remedyOf, withRemedy } from "../config/remedy.ts";
import { git as gitCommand } from "../config/commands.ts";

/**
 * The files that git keeps in its directory during an unfinished operation, each with a description and a
 * remedy for the user.
 */
const UNFINISHED: readonly [file: string, what: string, fix: string][] = [
  ["MERGE_HEAD", "an unfinished merge", "Finish or abort the merge"],
  ["CHERRY_PICK_HEAD", "an unfinished cherry-pick", "Finish or abort the cherry-pick"],
  ["REVERT_HEAD", "an unfinished revert", "Finish or abort the revert"],
  ["rebase-merge", "an unfinished rebase", "Finish or abort the rebase"],
  ["rebase-apply", "an unfinished rebase or git am", "Finish or abort that operation"],
  ["BISECT_LOG", "an unfinished bisect", "End the bisect"],
  [
    "index.lock",
    "a lock of another git process (index.lock)",
    "Wait for that process. If no git process is running, remove the lock file",
  ],
];

/** One uncommitted path, as listed by `git status`. */
export interface Change {
  /** Git's two status letters: the first is for the index, the second for the working tree. */
  readonly state: string;
  readonly path: string;
}

/**
 * The state of the user's Git checkout. It is read with only three git calls, because each process is slow to
 * start.
 */
export interface CheckoutState {
  readonly checkout: string;
  /** The branch that is checked out; empty for a detached HEAD. */
  readonly current: string;
  /** True if the branch that is to receive the migration's commits already exists locally. */
  readonly branchExists: boolean;
  /** The uncommitted changes. */
  readonly changes: readonly Change[];
  /** The top-level folder of the repository. The checkout may be a subfolder of it. */
  readonly top: string;
  /** The unfinished git operations, such as a merge, each with a description and a remedy. */
  readonly unfinished: readonly (readonly [what: string, fix: string])[];
  /** The working tree in which the target branch is checked out. Empty if it is not checked out anywhere. */
  readonly worktree: string;
  /**
   * The upstream and git's "[ahead 1, behind 2]" text for the target branch, or for the current branch if the
   * target branch does not exist yet.
   */
  readonly track: string;
}

/**
 * Reads the state of the checkout without changing it.
 * @throws LandRefusal if the folder is not a Git checkout.
 */
export async function readCheckoutState(checkout: string, branch: string): Promise<CheckoutState> {
  const refuse = (found: string): LandRefusal =>
    refusal(
      checkout,
      `${found}, so there is nothing to commit to`,
      'Name your clone of the repository in "openbao-migration:git.checkout"',
    );
  if (!existsSync(checkout)) throw refuse("there is no such folder");
  try {
    const wanted = UNFINISHED.flatMap(([file]) => ["--git-path", file]);
    const [prefix = "", top = "", ...paths] = (
      await gitRaw(checkout, "rev-parse", "--show-prefix", "--show-toplevel", ...wanted)
    ).split("\n");
    const args = ["--porcelain", "--branch", "--ahead-behind", "--no-renames", "--untracked-files=all", "-z"];
    const [head = "", ...entries] = (await gitRaw(checkout, "status", ...args)).split("\0");
    const format = "%(refname)%00%(worktreepath)%00%(upstream:short) %(upstream:track)";
    const ref = `refs/heads/${branch}`;
    const refs = (await git(checkout, "for-each-ref", `--format=${format}`, ref))
      .split("\n")
      .map((line) => line.split("\0"));
    const own = refs.find(([name]) => name === ref);
    const { current, track } = parseBranchHeader(head);
    return {
      checkout,
      current,
      branchExists: own !== undefined,
      changes: entries
        .filter((entry) => entry !== "")
        .map((entry) => ({ state: entry.slice(0, 2), path: relativeToCheckout(entry.slice(3), prefix) })),
      top,
      unfinished: UNFINISHED.filter((_, at) => existsSync(resolve(checkout, paths[at] ?? ""))).map(
        ([, what, fix]) => [what, fix] as const,
      ),
      worktree: own?.[1] ?? "",
      track: own === undefined ? track : (own[2] ?? ""),
    };
  } catch (error) {
    // Git also refuses a folder that belongs to another user. Quote git's message, because "no repository"
    // alone would hide that cause.
    throw refuse(`git finds no repository that it can read (${gitErrorText(error)})`);
  }
}

/**
 * Verifies that it is safe to commit in this checkout: no unfinished operation, no detached HEAD, and the
 * branch is neither behind its upstream nor checked out in another working tree (hazard F69).
 * @throws LandRefusal that lists all the problems at once.
 */
export function assertUsable(state: CheckoutState, branch: string): void {
  const { checkout } = state;
  const howToEnd = [
    "Git shows the commands that finish or abort an operation:",
    gitCommand("-C", checkout, "status"),
  ];
  const found = [
    ...state.unfinished.map(([what, fix]) =>
      refusal(checkout, `there is ${what}, which has to end before anything is committed`, fix, howToEnd),
    ),
    ...otherWorktreeRefusals(state, branch),
    ...behindUpstreamRefusals(state, branch),
  ];
  if (state.current === "") {
    const wrong = "no branch is checked out (a detached HEAD), so it is not clear what to start from";
    found.push(refusal(checkout, wrong, "Switch to a branch"));
  }
  const [first, ...more] = found;
  if (first === undefined) return;
  first.message = [first, ...more].map(({ message }) => message).join(". Also ");
  throw withRemedy(first, [...new Set(found.flatMap(remedyOf))]);
}

function otherWorktreeRefusals({ checkout, worktree, top }: CheckoutState, branch: string): LandRefusal[] {
  if (worktree === "" || !existsSync(worktree) || realpathSync(worktree) === realpathSync(top)) return [];
  const wrong = `branch ${branch} is checked out in another working tree (${worktree}), so git does not switch to it here`;
  return [
    refusal(checkout, wrong, "Name that folder in the config, or remove that working tree", [
      "To remove the working tree:",
      gitCommand("-C", checkout, "worktree", "remove", worktree),
    ]),
  ];
}

/**
 * Returns a refusal if the branch is behind its upstream. It relies on the last fetch and does not fetch
 * itself.
 */
function behindUpstreamRefusals(
  { checkout, branchExists, current, track }: CheckoutState,
  branch: string,
): LandRefusal[] {
  if (!track.includes("behind")) return [];
  return [
    refusal(
      checkout,
      `branch ${branchExists ? branch : current} is behind its upstream (${track}), so a push would be refused`,
      'Pull the branch, or name another branch in "openbao-migration:git.branch"',
      ["To pull the branch:", gitCommand("-C", checkout, "pull", "--rebase")],
    ),
  ];
}

/** Parses the first entry of `git status --branch`: `## BRANCH...UPSTREAM [ahead 1, behind 2]`. */
function parseBranchHeader(entry: string): { current: string; track: string } {
  const text = entry.replace(/^## (No commits yet on )?/, "");
  if (text === "HEAD (no branch)") return { current: "", track: "" };
  // A branch name cannot contain two consecutive dots, so it is safe to split at "...".
  const [current = "", track = ""] = text.split("...");
  return { current, track };
}

/**
 * Converts a path from `git status`, which is relative to the top of the repository, into a path relative to
 * the checkout. A path outside the checkout gets a leading slash, so that it never matches a file that this
 * program edits.
 */
function relativeToCheckout(path: string, prefix: string): string {
  return path.startsWith(prefix) ? path.slice(prefix.length) : `/${path}`;
}
