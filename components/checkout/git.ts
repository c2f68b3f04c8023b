import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { mutating } from "../cluster/failpoint.ts";
import { refusal } from "../run/landRefusal.ts";
import { gitEnvironment } from "../local/gitIgnore.ts";

const TIMEOUT_MS = 30_000;

/**
 * Runs git in a checkout, without a shell or a credential prompt and with a timeout of 30 s. Returns the
 * trimmed output.
 */
export async function git(checkout: string, ...args: string[]): Promise<string> {
  return (await gitRaw(checkout, ...args)).trim();
}

/** Runs a git command that changes the checkout, its branch or its remote. Read-only commands use `git`. */
export async function changeGit(checkout: string, ...args: string[]): Promise<void> {
  const label = `git ${args.join(" ").replaceAll("\n", " ")}`;
  await mutating(
    label,
    () => git(checkout, ...args),
    // An injected fault looks like a killed git process, which may or may not have done its work.
    (message) => Object.assign(new Error(message), { killed: true }),
  );
}

/** Runs git as `git` does, but returns the output untrimmed. */
export async function gitRaw(checkout: string, ...args: string[]): Promise<string> {
  return (await run(checkout, args)).toString("utf8");
}

/**
 * Reads the contents of the given blobs with a single git call.
 * @throws Error if git fails or an object name is not a blob.
 */
export async function blobTexts(checkout: string, blobs: readonly string[]): Promise<string[]> {
  return splitBlobs(await run(checkout, ["cat-file", "--batch"], `${blobs.join("\n")}\n`), blobs);
}

/** Splits the output of `git cat-file --batch` into the contents of the blobs. */
export function splitBlobs(output: Buffer, blobs: readonly string[]): string[] {
  let rest = output;
  return blobs.map((blob) => {
    const head = rest.subarray(0, rest.indexOf("\n")).toString("utf8");
    const size = Number(/^\w+ blob (\d+)$/.exec(head)?.[1] ?? "NaN");
    if (Number.isNaN(size)) throw new Error(`git has no blob ${blob}`);
    const text = rest.subarray(head.length + 1, head.length + 1 + size).toString("utf8");
    rest = rest.subarray(head.length + size + 2);
    return text;
  });
}

/** Runs a read-only git command that must not fetch the objects that a partial clone lacks. */
export function gitOffline(checkout: string, args: readonly string[], input = ""): Promise<Buffer> {
  // An older Git does not know the first variable, and fails to fetch because no protocol is allowed.
  return run(checkout, args, input, { GIT_NO_LAZY_FETCH: "1", GIT_ALLOW_PROTOCOL: "none" });
}

async function run(checkout: string, args: readonly string[], input = "", env = {}): Promise<Buffer> {
  const running = promisify(execFile)("git", ["-C", checkout, ...args], {
    encoding: "buffer",
    timeout: TIMEOUT_MS,
    maxBuffer: 256 * 1024 * 1024,
    env: { ...gitEnvironment(), ...env },
  });
  // Ignore write errors: if git exits before it reads its input, git's own error explains why.
  running.child.stdin?.on("error", () => undefined).end(input);
  try {
    return (await running).stdout;
  } catch (error) {
    // Replace the error. Its message contains git's raw output, which may include a credential and would end
    // up in the journal and the Pulumi state.
    const output = gitErrorText(error);
    throw Object.assign(new Error(output), { stderr: output, code: (error as { code?: unknown }).code });
  }
}

/**
 * Returns git's error output as one short line, or a note that git timed out. A password or token in a
 * remote's URL is masked.
 */
export function gitErrorText(error: unknown): string {
  const { stderr, killed, code } = error as { stderr?: string | Buffer; killed?: boolean; code?: unknown };
  if (killed === true) return `no answer from git in ${TIMEOUT_MS / 1000} s`;
  const output = String(stderr ?? "")
    .trim()
    .replace(/:\/\/[^/\s]*@/g, "://***@");
  return output.split("\n").join(" / ").slice(0, 300) || `git gave no reason (${String(code)})`;
}

/**
 * Pushes a branch to the remote `origin` under the same name, never by force, and verifies that the remote
 * branch is now at commit `head`.
 * @throws LandRefusal if the push fails or the remote branch is at another commit (F69).
 */
export async function pushBranch(checkout: string, branch: string, head: string): Promise<void> {
  const ref = `refs/heads/${branch}`;
  await callOrigin(checkout, `origin did not accept branch ${branch}`, () =>
    changeGit(checkout, "push", "--quiet", "origin", `${ref}:${ref}`),
  );
  const remoteTip = await tipAtOrigin(checkout, branch);
  if (remoteTip === head) return;
  throw refusal(
    checkout,
    `after the push, branch ${branch} is at ${remoteTip || "no commit"} on origin, and at ${head} here`,
    "Find out who else pushes to this branch",
  );
}

/**
 * Checks with a dry run whether `origin` would accept commit `from` as the branch. Changes nothing.
 * @throws LandRefusal with git's error message if not.
 */
export async function tryPush(checkout: string, branch: string, from: string): Promise<void> {
  const args = ["--dry-run", "--no-verify", "--quiet", "origin", `${from}:refs/heads/${branch}`];
  await callOrigin(checkout, `origin would not accept branch ${branch}`, () =>
    git(checkout, "push", ...args),
  );
}

/**
 * Returns true if the branch is at the same commit on `origin` and in this clone.
 * @throws LandRefusal if `origin` does not answer.
 */
export async function isPushed(checkout: string, branch: string): Promise<boolean> {
  return (await localTip(checkout, branch)) === (await tipAtOrigin(checkout, branch));
}

/**
 * Fetches the branch if it exists on `origin` but not in this clone. A run in another clone has pushed it
 * then, and `origin` would reject a second, unrelated branch of that name.
 * @returns false if there was nothing to fetch.
 * @throws LandRefusal with git's error message
 */
export async function fetchMissingBranch(checkout: string, branch: string): Promise<boolean> {
  if ((await localTip(checkout, branch)) !== "" || (await tipAtOrigin(checkout, branch)) === "") return false;
  const ref = `refs/heads/${branch}`;
  await callOrigin(checkout, `branch ${branch} cannot be fetched`, () =>
    changeGit(checkout, "fetch", "--quiet", "--no-tags", "origin", `${ref}:${ref}`),
  );
  return true;
}

/** Returns the branch's newest commit in this clone, or an empty string if the branch does not exist. */
function localTip(checkout: string, branch: string): Promise<string> {
  return git(checkout, "for-each-ref", "--format=%(objectname)", `refs/heads/${branch}`);
}

/** Returns the branch's newest commit on `origin`, or an empty string if the branch does not exist there. */
async function tipAtOrigin(checkout: string, branch: string): Promise<string> {
  const output = await callOrigin(checkout, "origin does not answer", () =>
    git(checkout, "ls-remote", "origin", `refs/heads/${branch}`),
  );
  return output.split(/\s/)[0] ?? "";
}

async function callOrigin<T>(checkout: string, found: string, call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    throw refusal(
      checkout,
      `${found} (${gitErrorText(error)})`,
      'Fix the cause that git reports, or set "openbao-migration:git.push" to false and push by hand',
    );
  }
}
