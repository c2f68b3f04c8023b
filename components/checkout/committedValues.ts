import { resolve } from "node:path";
import { gitRaw as git } from "./git.ts";
import { refusal } from "../run/landRefusal.ts";
import { committedTexts } from "./changeSet.ts";
import { releaseFilePaths, renderedValues, type ReleaseFiles } from "./renderedValues.ts";
import { git as gitCommand } from "../config/commands.ts";

/** Matches the commit hash in a line of `git ls-remote`. */
const COMMIT = /^([0-9a-f]{40,64})\t/;

export interface CommittedFiles extends ReleaseFiles {
  readonly checkout: string;
  /**
   * The branch that receives the migration's commits. In a checkout without a remote, it must not be mistaken
   * for the branch that is applied to the cluster.
   */
  readonly branch: string;
}

/**
 * Returns the Helm values that have been merged, which are those in the newest commit of the remote's default
 * branch. In a checkout without a remote, the checked-out commit is used.
 * @throws LandRefusal if that commit cannot be fetched or its files cannot be parsed; Error if git fails.
 */
export async function readCommittedValues(
  files: CommittedFiles,
): Promise<{ readonly values: Record<string, unknown>; readonly from: string; readonly commit: string }> {
  const checkout = resolve(files.checkout);
  const { commit, from } = await findMergedCommit(checkout, files.branch);
  return { values: await renderCommitValues(checkout, files, commit), from, commit };
}

/**
 * Returns the Helm values in the given commit. A missing commit is fetched, without changing any local
 * branch.
 * @throws LandRefusal if the commit cannot be fetched or its files cannot be parsed; Error if git fails.
 */
export async function valuesAt(files: CommittedFiles, commit: string): Promise<Record<string, unknown>> {
  await fetchCommit(files.checkout, commit);
  return renderCommitValues(resolve(files.checkout), files, commit);
}

/** @throws LandRefusal if the clone lacks this commit of the cluster, and cannot fetch it */
export async function fetchCommit(folder: string, commit: string): Promise<void> {
  const checkout = resolve(folder);
  if (!(await ensureCommit(checkout, commit, await findRemote(checkout)))) {
    throw refusal(
      checkout,
      `this clone has no commit ${commit.slice(0, 12)}, which was delivered to the cluster, and cannot fetch that commit`,
      'Fetch the commit, or name the right clone in "openbao-migration:git.checkout"',
      ["To fetch it:", gitCommand("-C", checkout, "fetch")],
    );
  }
}

/**
 * Returns the name of the remote if the migration's branch has been pushed there but is not merged yet.
 * Merging it would make Git specify Raft. Returns undefined if no such branch is waiting.
 */
export async function remoteWithUnmergedBranch(
  files: Pick<CommittedFiles, "checkout" | "branch">,
): Promise<string | undefined> {
  const checkout = resolve(files.checkout);
  const remote = await findRemote(checkout);
  if (remote === undefined) return undefined;
  const output = await git(checkout, "ls-remote", "--", remote, `refs/heads/${files.branch}`);
  const commit = COMMIT.exec(output)?.[1];
  if (commit === undefined) return undefined;
  const { commit: newest } = await findMergedCommit(checkout, files.branch);
  if (!(await ensureCommit(checkout, commit, remote))) return remote;
  const merged = git(checkout, "merge-base", "--is-ancestor", commit, newest);
  return merged.then(
    () => undefined,
    () => remote,
  );
}

async function renderCommitValues(
  checkout: string,
  files: CommittedFiles,
  commit: string,
): Promise<Record<string, unknown>> {
  const texts = await committedTexts(checkout, commit, releaseFilePaths(files));
  return renderedValues(files, (path) => Promise.resolve(texts.get(path)));
}

/**
 * Returns true if the checkout has the commit, and fetches it first if necessary. No local branch is changed.
 */
async function ensureCommit(checkout: string, commit: string, remote: string | undefined): Promise<boolean> {
  if (await hasCommit(checkout, commit)) return true;
  if (remote === undefined) return false;
  await git(checkout, "fetch", "--quiet", "--no-tags", "--", remote, commit).catch(() => undefined);
  return hasCommit(checkout, commit);
}

async function hasCommit(checkout: string, commit: string): Promise<boolean> {
  return (await git(checkout, "cat-file", "-t", commit).catch(() => "")).trim() === "commit";
}

/** Returns true if the checkout has a remote. Without a remote, nobody else reads its commits. */
export async function hasRemote(checkout: string): Promise<boolean> {
  return (await findRemote(resolve(checkout))) !== undefined;
}

/** Returns `origin`, or else the checkout's first remote. */
export async function findRemote(checkout: string): Promise<string | undefined> {
  const remotes = (await git(checkout, "remote")).split("\n").filter((name) => name !== "");
  return remotes.includes("origin") ? "origin" : remotes[0];
}

async function findMergedCommit(checkout: string, branch: string): Promise<{ commit: string; from: string }> {
  const remote = await findRemote(checkout);
  if (remote === undefined) {
    const current = (await git(checkout, "branch", "--show-current")).trim();
    if (current === branch) {
      throw refusal(
        checkout,
        `branch ${branch} is checked out, and there is no remote, so it is not clear what is merged`,
        "Switch to the branch that is applied to the cluster",
      );
    }
    return { commit: "HEAD", from: current === "" ? "HEAD" : `branch ${current}` };
  }
  const output = await git(checkout, "ls-remote", "--exit-code", "--", remote, "HEAD");
  const commit = COMMIT.exec(output)?.[1] ?? "";
  if (!(await ensureCommit(checkout, commit, remote))) {
    const wrong = `the newest commit of ${remote} cannot be fetched, so it is not clear what is merged`;
    throw refusal(checkout, wrong, "Make sure that this clone can fetch from that remote", [
      "This command shows why the fetch fails:",
      gitCommand("-C", checkout, "fetch", remote),
    ]);
  }
  return { commit, from: `${remote} at ${commit.slice(0, 12)}` };
}
