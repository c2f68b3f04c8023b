// Finds the file from which an Argo CD Application takes the server's Helm values. It changes nothing in the clone.
import { readCommittedFile } from "../../checkout/changeSet.ts";
import { git } from "../../checkout/git.ts";
import { applicationEdit, valuesFileEdit } from "../../checkout/overrideEdit.ts";
import { isValuesGlob, matchingValuesFiles } from "../../checkout/valuesGlob.ts";
import { plain, yamlFile } from "../../checkout/yamlFile.ts";
import { at, nameOf, textAt } from "../../cluster/fields.ts";
import type { ValuesFile, ValuesSource } from "../../release/landing.ts";
import { raftLayer } from "../../release/values/raftLayer.ts";
import { LandRefusal } from "../../run/landRefusal.ts";
import { filesContaining } from "./cloneSearch.ts";
import { MODE_SECTIONS } from "../../chart/modes.ts";
import { valueIn, VALUES } from "../../chart/values.ts";

const TRIAL_VALUES = raftLayer('storage "raft" {}\n');

/**
 * Finds the committed file with the server's values, and tries the edit of stage land in memory.
 * @throws Error that says why the clone cannot be used
 */
export async function findArgoCdFile(
  found: ValuesSource,
  checkout: string,
): Promise<{ readonly values: string } | { readonly application: string }> {
  const values = await findValuesFile(found, checkout);
  const file = values ?? (await findManifest(nameOf(found.application), checkout));
  const edit = values === undefined ? applicationEdit : valuesFileEdit;
  edit((await readCommittedFile(checkout, "HEAD", file)) ?? "", file, found.overrideFor(TRIAL_VALUES));
  return values === undefined ? { application: file } : { values };
}

/** Returns the last values file that configures the server, or undefined if the values belong into the Application. */
async function findValuesFile(found: ValuesSource, checkout: string): Promise<string | undefined> {
  const { valuePaths } = found.overrideFor({});
  const sets = (values: unknown, name: string): boolean =>
    valuePaths.some((above) => valueIn(at(values, ...above), name) !== undefined);
  const inline = found.inlineValues();
  // Inline values override every file.
  if (MODE_SECTIONS.some((name) => sets(inline, name))) return undefined;
  const remotes = (await git(checkout, "remote", "--verbose"))
    .split("\n")
    .map((line) => repositoryName(line.replace(/ \(\w+\).*$/, "")));
  const isInClone = ({ repoUrl }: ValuesFile): boolean => remotes.includes(repositoryName(repoUrl));
  const present: string[] = [];
  for (const file of (await expandGlobs(found.files(), checkout, isInClone)).reverse()) {
    const { repoUrl, path, isOptional } = file;
    if (!isInClone(file)) {
      if (isOptional) continue;
      throw new Error(
        `Argo CD reads ${path} from the repository "${repositoryName(repoUrl)}", which is not a remote of this clone`,
      );
    }
    const text = await readCommittedFile(checkout, "HEAD", path);
    if (text === undefined) {
      if (isOptional) continue;
      throw new Error(`its current commit has no file ${path}. Check out the branch that Argo CD follows`);
    }
    if (yamlFile(text, path).documents.some((one) => sets(plain(one), VALUES.server))) return path;
    present.push(path);
  }
  return sets(inline, VALUES.server) ? undefined : present[0];
}

/**
 * Returns the files in the order in which Argo CD gives them to Helm. A file counts only at its first place, and a glob
 * leaves out the files that have an entry of their own. A glob that matches nothing in the clone stays as it is.
 */
async function expandGlobs(
  entries: readonly ValuesFile[],
  checkout: string,
  isInClone: (file: ValuesFile) => boolean,
): Promise<ValuesFile[]> {
  const isListed = (file: ValuesFile): boolean => isInClone(file) && !file.isDefault;
  const named = new Set(entries.filter(isListed).map(({ path }) => path));
  const files: ValuesFile[] = [];
  for (const entry of entries) {
    const isGlob = isListed(entry) && isValuesGlob(entry.path);
    const matches = isGlob ? await matchingValuesFiles(checkout, entry.path) : [];
    const paths = matches.length === 0 ? [entry.path] : matches.filter((path) => !named.has(path));
    const earlier = new Set(isListed(entry) ? files.filter(isListed).map(({ path }) => path) : []);
    files.push(...paths.filter((path) => !earlier.has(path)).map((path) => ({ ...entry, path })));
  }
  return files;
}

/** Only the last part of a URL is compared, because Argo CD often reaches a repository at another address than its user. */
function repositoryName(url: string): string {
  return (
    url
      .replace(/\/?(?:\.git)?\/*$/, "")
      .split(/[/:]/)
      .at(-1) ?? ""
  ).toLowerCase();
}

async function findManifest(name: string, checkout: string): Promise<string> {
  const files: string[] = [];
  for (const file of await filesContaining(checkout, "argoproj.io/", name)) {
    if (hasApplication((await readCommittedFile(checkout, "HEAD", file)) ?? "", name)) files.push(file);
  }
  const [only, another] = files;
  if (only === undefined)
    throw new Error(
      `its current commit has neither a values file of Application ${name} nor its manifest. A template or an ApplicationSet cannot be edited`,
    );
  if (another !== undefined)
    throw new Error(
      `Application ${name} is in both ${only} and ${another}, so it is not clear which one to edit`,
    );
  return only;
}

function hasApplication(text: string, name: string): boolean {
  try {
    return yamlFile(text, "")
      .documents.map(plain)
      .some((one) => textAt(one, "kind") === "Application" && nameOf(one) === name);
  } catch (error) {
    // A Helm template is not YAML.
    if (error instanceof LandRefusal) return false;
    throw error;
  }
}
