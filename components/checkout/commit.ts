import { normalize } from "node:path";
import { changeGit, git, gitErrorText } from "./git.ts";
import { refusal } from "../run/landRefusal.ts";
import { discardLeftovers } from "./leftovers.ts";

const FALLBACK_IDENTITY = {
  "user.name": "openbao-raft-migration",
  "user.email": "openbao-raft-migration@localhost",
};

/**
 * Switches to the branch, and creates it if it does not exist yet.
 * @throws LandRefusal with git's error message if the switch fails.
 */
export async function switchTo(checkout: string, branch: string, branchExists: boolean): Promise<void> {
  try {
    await changeGit(checkout, "switch", "--quiet", ...(branchExists ? [branch] : ["--create", branch]));
  } catch (error) {
    throw refusal(
      checkout,
      `git cannot switch to branch ${branch} (${gitErrorText(error)})`,
      "Fix the cause that git reports",
    );
  }
}

/**
 * Commits only these files. If the commit fails, the edits are reverted, because a dirty working tree would
 * block the next run.
 * @param made the files that are new, and so must be added first
 * @throws LandRefusal with git's error message
 */
export async function commitFiles(
  checkout: string,
  files: readonly string[],
  made: readonly string[],
  subject: string,
  identityArgs: readonly string[],
): Promise<void> {
  try {
    if (made.length > 0) await changeGit(checkout, "--literal-pathspecs", "add", "--", ...made);
    const args = ["commit", "--quiet", "--message", subject, "--", ...files];
    await changeGit(checkout, "--literal-pathspecs", ...identityArgs, ...args);
  } catch (error) {
    // Git may have been killed after it made the commit, so check which of the files HEAD contains now.
    const args = ["ls-tree", "-z", "--name-only", "HEAD", "--", ...files];
    const committedFiles = (await git(checkout, "--literal-pathspecs", ...args)).split("\0");
    const isCommitted = (file: string): boolean => committedFiles.includes(normalize(file));
    await discardLeftovers(checkout, {
      edited: files.filter(isCommitted),
      made: files.filter((file) => !isCommitted(file)),
      drafts: [],
    });
    throw refusal(
      files.join(", "),
      `git refused the commit (${gitErrorText(error)}), so this program reverted its edit`,
      "Fix the cause that git reports",
    );
  }
}

/**
 * Returns `-c` options that give git a fallback author name and email, but only where the user has configured
 * none. The user's own identity is preferred, because it shows who ran the migration.
 */
export async function fallbackIdentityArgs(checkout: string): Promise<string[]> {
  // Git exits with 1 if neither user.name nor user.email is set.
  const set = await git(checkout, "config", "--get-regexp", "^user\\.(name|email)$").catch(() => "");
  const own = new Set(set.split("\n").flatMap((line) => /^(\S+) ./.exec(line)?.[1] ?? []));
  return Object.entries(FALLBACK_IDENTITY).flatMap(([key, fallback]) =>
    own.has(key) ? [] : ["-c", `${key}=${fallback}`],
  );
}
