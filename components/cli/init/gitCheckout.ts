// Derives the config key `git` from an Argo CD Application and the user's clone. It changes nothing in the clone.
import { realpathSync } from "node:fs";
import { sep } from "node:path";
import { readCommittedFile } from "../../checkout/changeSet";
import { git, gitErrorText } from "../../checkout/git";
import { applicationEdit, valuesFileEdit } from "../../checkout/overrideEdit";
import { plain, yamlFile } from "../../checkout/yamlFile";
import { at, nameOf, textAt } from "../../cluster/fields";
import { clean } from "../../text/text";
import { configSchema } from "../../config/configSchema";
import { prose } from "../../text/prose";
import type { ValuesSource } from "../../release/landing";
import { raftLayer } from "../../release/values/raftLayer";
import { LandRefusal } from "../../run/landRefusal";
import { DIALOGUE } from "../terminal";
import { absolutePath } from "./project";
import type { GitAnswer } from "./stackText";
import { MODE_SECTIONS } from "../../chart/modes";
import { valueIn, VALUES } from "../../chart/values";

const TRIES = 3;
const TRIAL_VALUES = raftLayer('storage "raft" {}\n');

/**
 * Asks for the user's clone, and asks again if it cannot be used. Call it only at a terminal.
 * @param project the folder of the Pulumi project
 * @returns undefined if the user commits the values
 */
export async function askForCheckout(
  found: ValuesSource,
  project: string,
  { ask, show } = DIALOGUE,
): Promise<GitAnswer | undefined> {
  show("The last stage can commit the new Helm values to a branch in your Git clone.");
  for (let triesLeft = TRIES; triesLeft > 0; triesLeft--) {
    const typed = (await ask("Its folder (Enter = I commit the values myself): "))?.trim();
    if (!typed) return undefined;
    try {
      const answer = await deriveGitConfig(found, absolutePath(typed), project);
      show(`It will edit ${clean(answer.values ?? answer.application ?? "")}.`);
      return answer;
    } catch (error) {
      show(prose(`That folder cannot be used: ${clean((error as Error).message, 1000)}.`).join("\n"));
    }
  }
  show("The last stage will write the values to a file, for you to commit.");
  return undefined;
}

/**
 * Finds the committed file from which Argo CD takes the server's values, and tries the edit of stage land in memory.
 * @param folder any folder of the clone
 * @throws Error that says why the clone cannot be used
 */
export async function deriveGitConfig(
  found: ValuesSource,
  folder: string,
  project: string,
): Promise<GitAnswer> {
  const checkout = await git(folder, "rev-parse", "--show-toplevel").catch((cause: unknown) => {
    throw new Error(`it is not a Git clone (${gitErrorText(cause)})`, { cause });
  });
  await assertProjectIsApart(checkout, realpathSync(project));
  const values = await findValuesFile(found, checkout);
  const file = values ?? (await findManifest(nameOf(found.application), checkout));
  const edit = values === undefined ? applicationEdit : valuesFileEdit;
  edit((await readCommittedFile(checkout, "HEAD", file)) ?? "", file, found.overrideFor(TRIAL_VALUES));
  const answer = values === undefined ? { checkout, application: file } : { checkout, values };
  if (!configSchema.shape.git.safeParse(answer).success)
    throw new Error(`the config key git does not accept the path ${checkout}/${file}`);
  return answer;
}

async function assertProjectIsApart(checkout: string, project: string): Promise<void> {
  if (!(project + sep).startsWith(checkout + sep)) return;
  await git(project, "check-ignore", "--quiet", "Pulumi.yaml").catch((cause: unknown) => {
    throw new Error(
      "this project is inside that clone, where its uncommitted files would stop the last stage. Name a second clone",
      { cause },
    );
  });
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
  const present: string[] = [];
  for (const { repoUrl, path, isOptional } of found.files().reverse()) {
    const repository = repositoryName(repoUrl);
    if (!remotes.includes(repository)) {
      if (isOptional) continue;
      throw new Error(
        `Argo CD reads ${path} from the repository "${repository}", which is not a remote of this clone`,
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
  const search = ["-lzF", "--all-match", "-e", "argoproj.io/", "-e", name, "HEAD", "--", "*.yaml", "*.yml"];
  // Git exits with 1 if nothing matches.
  const matches = await git(checkout, "grep", "--no-color", ...search).catch(() => "");
  const files: string[] = [];
  for (const match of matches.split("\0").filter(Boolean)) {
    const file = match.slice("HEAD:".length);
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
