// Makes Git ignore sensitive files on this machine. docs/security.md describes the result for users.
import { spawnSync } from "node:child_process";
import * as fs from "node:fs";
import { homedir, tmpdir } from "node:os";
import { basename, dirname, join, relative, resolve, sep } from "node:path";
import { docsPath, quoteForShell } from "../config/commands.ts";
import { temporaryPathFor } from "./privateFile.ts";
import { clean } from "../text/text.ts";

/** Stands for any text in a file name. No real name contains this character, whereas one may contain "*". */
const ANY = "\0";
/** What the steps append to the name of a file for its drafts, its earlier versions and related files. */
const SUFFIXES = [
  ".partial",
  `.unproved${ANY}`,
  `.before-${ANY}`,
  `.final-${ANY}`,
  `.${ANY}-kept-${ANY}`,
  `.${ANY}-init-${ANY}`,
];
const HEADING = "# Added by openbao-raft-migration, to keep keys, tokens and backups out of Git.";
const TIMEOUT_MS = 10_000;

/** Git sets these variables inside a hook. If they were passed on, git would use the hook's repository. */
const HOOK_VARIABLES = new Set(["GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_PREFIX"]);

/** Returns the environment for a git command that works on the repository of its own folder, and never asks. */
export function gitEnvironment(): NodeJS.ProcessEnv {
  const env = Object.fromEntries(Object.entries(process.env).filter(([key]) => !HOOK_VARIABLES.has(key)));
  return { ...env, GIT_TERMINAL_PROMPT: "0", GIT_OPTIONAL_LOCKS: "0" };
}

/**
 * Makes Git ignore a file that the program only reads, if it exists. For a link, that is the link's target.
 * @returns warnings for the user
 */
export function ignoreInput(file: string): string[] {
  return statOf(file)?.isFile() === true ? ignore([realPath(file)]) : [];
}

/**
 * Makes Git ignore a file that the program writes, with its drafts and earlier versions. Neither the file nor
 * its folder has to exist yet.
 * @returns warnings for the user
 */
export function ignoreOutput(file: string): string[] {
  if (statOf(file)?.isFile() === false) return [];
  const path = join(realPath(dirname(resolve(file))), basename(file));
  return [
    ...ignore([path, ...SUFFIXES.map((suffix) => path + suffix), temporaryPathFor(path + ANY)]),
    ...(realPath(path) === path ? [] : ignoreInput(path)),
  ];
}

/**
 * Makes Git ignore everything in a folder, if it exists.
 * @returns warnings for the user
 */
export function ignoreFolder(folder: string): string[] {
  return statOf(folder)?.isDirectory() === true ? ignore([join(realPath(folder), ANY + ANY)]) : [];
}

/** Creates a folder that only the user can read, and that Git ignores. */
export function createIgnoredFolder(folder: string): void {
  fs.mkdirSync(folder, { recursive: true, mode: 0o700 });
  addIgnoreRules(join(folder, ".gitignore"), ["/**"]);
}

/** Returns the top folder of the Git working tree that contains this path, if there is one. */
export function repositoryOf(path: string): string | undefined {
  return foldersAbove(realPath(path)).find((folder) => fs.existsSync(join(folder, ".git")));
}

/**
 * Appends the rules that an ignore file lacks. A rule counts only if no exception ("!") follows it.
 * @returns false if the file cannot be written, or is a link, which Git would not read
 */
export function addIgnoreRules(file: string, rules: readonly string[]): boolean {
  try {
    if (fs.lstatSync(file, { throwIfNoEntry: false })?.isFile() === false) return false;
    const lines = (fs.existsSync(file) ? fs.readFileSync(file, "utf8") : "").split(/\r?\n/);
    const effective = lines.slice(lines.findLastIndex((line) => line.startsWith("!")) + 1);
    const missing = rules.filter((rule) => !effective.includes(rule));
    if (missing.length === 0) return true;
    const start = [...(lines.at(-1) === "" ? [] : [""]), ...(lines.includes(HEADING) ? [] : [HEADING])];
    fs.mkdirSync(dirname(file), { recursive: true });
    fs.appendFileSync(file, [...start, ...missing, ""].join("\n"), { flush: true });
    return true;
  } catch {
    return false;
  }
}

/** The absolute paths of a file and of its variants, which are all in one folder. */
type Paths = readonly [string, ...string[]];

function ignore(paths: Paths): string[] {
  const folder = foldersAbove(paths[0]).find((one) => statOf(one)?.isDirectory()) ?? sep;
  const top = repositoryOf(paths[0]);
  const exclude = top && askGit(top, ["rev-parse", "--git-path", "info/exclude"])?.[0]?.trimEnd();
  if (top !== undefined && exclude !== undefined) {
    addIgnoreRules(resolve(top, exclude), rulesFor(top, paths));
    return [...ignoreInRepository(top, folder, paths), ...trackedFiles(top, paths).map(trackedWarning)];
  }
  // A .gitignore in the home folder often is the user's global one, and the temporary folder is shared.
  if (top === undefined && [homedir(), tmpdir()].map(realPath).includes(folder)) return [];
  const outer = top ?? process.cwd();
  const isIgnored =
    addToGitignore(folder, paths) || (foldersAbove(folder).includes(outer) && addToGitignore(outer, paths));
  return isIgnored || top === undefined ? [] : [exposedWarning(paths)];
}

/**
 * Writes the rules into the .gitignore of the file's folder, which moves with that folder and overrides all
 * other rules. A tracked .gitignore is changed only as the last resort, because stage land refuses a checkout
 * with uncommitted changes.
 */
function ignoreInRepository(top: string, folder: string, paths: Paths): string[] {
  const gitignore = join(folder, ".gitignore");
  if (trackedFiles(top, [gitignore]).length === 0) addToGitignore(folder, paths);
  const examples = paths.map((path) => `${path.replaceAll(ANY, "0")}\0`).join("");
  if (askGit(top, ["check-ignore", "--no-index", "--stdin", "-z"], examples)?.length === paths.length)
    return [];
  return addToGitignore(folder, paths)
    ? [
        `A rule for "${shown(paths)}" was added to "${clean(gitignore, 4096)}", because Git would not ignore the file otherwise. Commit that change.`,
      ]
    : [exposedWarning(paths)];
}

/** A new .gitignore also ignores itself, so that it is no uncommitted change. */
function addToGitignore(folder: string, paths: Paths): boolean {
  const file = join(folder, ".gitignore");
  return addIgnoreRules(file, rulesFor(folder, fs.existsSync(file) ? paths : [file, ...paths]));
}

/** Returns the rules that match exactly these paths in an ignore file for `folder`. */
function rulesFor(folder: string, paths: readonly string[]): string[] {
  return paths.map((path) =>
    `/${relative(folder, path).replaceAll(sep, "/")}`
      .replace(/[\\*?[ ]/g, "\\$&")
      .replace(/[\r\n]/g, "?")
      .replaceAll(ANY, "*"),
  );
}

/** Returns those of the paths that are in Git's index. A folder stands for all of its files. */
function trackedFiles(top: string, paths: Paths): string[] {
  const patterns = rulesFor(top, paths).map((rule) => `:(glob)${rule.slice(1)}`);
  const files = (askGit(top, ["ls-files", "-z", "--", ...patterns]) ?? []).map((name) => join(top, name));
  return files.length > 0 && paths[0].endsWith(ANY) ? [dirname(paths[0])] : files;
}

function trackedWarning(path: string): string {
  const top = repositoryOf(path) ?? dirname(path);
  const command = [
    "git",
    "-C",
    top,
    "--literal-pathspecs",
    "rm",
    "-rf",
    "--cached",
    "--",
    relative(top, path),
  ];
  return [
    `Git tracks "${shown([path])}", which can contain a key, a token or OpenBao's data.`,
    "This command ends that, and deletes nothing from your disk:",
    `  ${command.map(quoteForShell).join(" ")}`,
    "If it was committed, commit its removal too. It then stays in Git's history:",
    `  ${docsPath("security.md#a-file-that-git-already-tracks")}`,
  ].join("\n");
}

function exposedWarning(paths: Paths): string {
  return `Git may pick up "${shown(paths)}", because no rule for it can be written to a .gitignore. Use a path outside the repository.`;
}

function shown([path]: Paths): string {
  return clean(path.replaceAll(ANY, ""), 4096);
}

/** Returns the NUL-separated parts of git's output, or undefined if git is missing or fails. */
function askGit(top: string, args: readonly string[], input = ""): string[] | undefined {
  const options = { env: gitEnvironment(), encoding: "utf8", timeout: TIMEOUT_MS, input } as const;
  const { status, stdout } = spawnSync("git", ["-C", top, ...args], options);
  return status === 0 ? stdout.split("\0").filter((part) => part !== "") : undefined;
}

function foldersAbove(path: string): string[] {
  const parent = dirname(path);
  return parent === path ? [] : [parent, ...foldersAbove(parent)];
}

/** Resolves the links in a path, as far as the path exists. */
function realPath(path: string): string {
  const full = resolve(path);
  try {
    return fs.realpathSync(full);
  } catch {
    return dirname(full) === full ? full : join(realPath(dirname(full)), basename(full));
  }
}

function statOf(path: string): fs.Stats | undefined {
  try {
    return fs.statSync(path);
  } catch {
    return undefined;
  }
}
