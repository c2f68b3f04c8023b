import { existsSync, lstatSync, realpathSync } from "node:fs";
import { dirname, join, normalize, sep } from "node:path";
import { blobTexts, git } from "./git.ts";
import { noFile, refusal } from "../run/landRefusal.ts";
import { plannedCommits } from "./commits.ts";
import type { LandPlan } from "./landPlan.ts";
import type { Texts } from "./texts.ts";

/**
 * Returns the files that the planned commits would change if they were made on top of commit `ref`. Writes
 * nothing.
 */
export async function filesToChange(checkout: string, plan: LandPlan, ref: string): Promise<string[]> {
  const files = new Set<string>();
  for (const { before, after } of await simulateCommits(checkout, plan, ref)) {
    for (const [file, text] of after) if (before.get(file) !== text) files.add(file);
  }
  return [...files];
}

/**
 * Applies the planned commits in memory, in order, to the files of commit `ref`. For each planned commit,
 * returns the file contents before it and the contents that it writes.
 */
export async function simulateCommits(
  checkout: string,
  plan: LandPlan,
  ref: string,
): Promise<{ readonly before: Texts; readonly after: Texts }[]> {
  const commits = plannedCommits(plan);
  const texts = new Map(
    await committedTexts(
      checkout,
      ref,
      commits.flatMap(({ files }) => files),
    ),
  );
  const steps: { before: Texts; after: Texts }[] = [];
  for (const { change } of commits) {
    const before = new Map(texts);
    const after = change(before);
    for (const [file, text] of after) texts.set(file, text);
    steps.push({ before, after });
  }
  return steps;
}

/**
 * Returns the content of a file in commit `ref`, or undefined if that commit has no such file.
 * @throws LandRefusal if the path is not a regular file.
 */
export async function readCommittedFile(
  checkout: string,
  ref: string,
  file: string,
): Promise<string | undefined> {
  return (await committedTexts(checkout, ref, [file])).get(file);
}

/**
 * Reads files from commit `ref` with at most two git calls, because each process is slow to start. Git stores
 * a symbolic link as a tree entry with its own mode, so no path read here can lead out of the checkout.
 * @throws LandRefusal if a path is not a regular file.
 */
export async function committedTexts(
  checkout: string,
  ref: string,
  files: readonly string[],
): Promise<Texts> {
  // Without a path, ls-tree would list the whole folder.
  if (files.length === 0) return new Map();
  const paths = [...new Set(files.map((file) => normalize(file)))];
  const tree = await git(checkout, "--literal-pathspecs", "ls-tree", "-z", ref, "--", ...paths).catch(
    () => "",
  );
  const blobs = new Map<string, string>();
  for (const entry of tree.split("\0").filter((one) => one !== "")) {
    const [, mode = "", blob = "", path = ""] = /^(\d+) \w+ (\w+)\t(.*)$/s.exec(entry) ?? [];
    if (!mode.startsWith("100")) throw noFile(path);
    blobs.set(path, blob);
  }
  if (blobs.size === 0) return new Map();
  const blobIds = [...new Set(blobs.values())];
  const texts = await blobTexts(checkout, blobIds);
  return new Map(
    files.flatMap((file) => {
      const blob = blobs.get(normalize(file));
      return blob === undefined ? [] : [[file, texts[blobIds.indexOf(blob)] ?? ""] as const];
    }),
  );
}

/**
 * Verifies that `file` is a regular file inside the checkout. A symbolic link could lead out of the checkout.
 * @throws LandRefusal otherwise.
 */
export function assertInside(checkout: string, file: string): void {
  const path = join(checkout, file);
  if (!existsSync(path) || !lstatSync(path).isFile()) throw noFile(file);
  assertNoLinkLeadsOut(checkout, file);
}

/**
 * Verifies that `file`, which need not exist yet, would be inside the checkout.
 * @throws LandRefusal otherwise.
 */
export function assertNoLinkLeadsOut(checkout: string, file: string): void {
  let existing = join(checkout, file);
  while (!existsSync(existing)) existing = dirname(existing);
  if (!(realpathSync(existing) + sep).startsWith(realpathSync(checkout) + sep)) {
    throw refusal(
      file,
      "a link in this path leads out of the checkout, where nothing may be changed",
      'Name a file inside the checkout in "openbao-migration:git"',
    );
  }
}
