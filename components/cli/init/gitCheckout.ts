// Asks for the user's clone, and derives the config key `git` from it. It changes nothing in the clone.
import { realpathSync } from "node:fs";
import { sep } from "node:path";
import { git, gitErrorText } from "../../checkout/git.ts";
import { valuesFileOf } from "../../checkout/landPlan.ts";
import { describeSharing, findSharedFiles } from "../../checkout/sharedFiles.ts";
import { configSchema } from "../../config/configSchema.ts";
import type { LiveInstallation } from "../../release/liveInstallation.ts";
import { prose } from "../../text/prose.ts";
import { clean } from "../../text/text.ts";
import { DIALOGUE } from "../terminal.ts";
import { findArgoCdFile } from "./argoCdCheckout.ts";
import type { GitSource } from "./discover.ts";
import { findHelmReleaseFile } from "./fluxCheckout.ts";
import { absolutePath } from "./project.ts";
import type { GitAnswer } from "./stackText.ts";

const TRIES = 3;

/**
 * Asks for the user's clone, and asks again if it cannot be used. Call it only at a terminal.
 * @param project the folder of the Pulumi project
 * @returns undefined if the user commits the values
 */
export async function askForCheckout(
  found: GitSource,
  project: string,
  { ask, show } = DIALOGUE,
): Promise<GitAnswer | undefined> {
  const say = (text: string): void => show(prose(clean(text, 2000)).join("\n"));
  show("The last stage can commit the new Helm values to a branch in your Git clone.");
  for (let triesLeft = TRIES; triesLeft > 0; triesLeft--) {
    const typed = (await ask("Its folder (Enter = I commit the values myself): "))?.trim();
    if (!typed) return undefined;
    try {
      const derived = await deriveGitConfig(found, absolutePath(typed), project);
      const { answer, explanation } = await avoidSharedFile(derived, found.here);
      say(explanation);
      return answer;
    } catch (error) {
      say(`That folder cannot be used: ${(error as Error).message}.`);
    }
  }
  show("The last stage will write the values to a file, for you to commit.");
  return undefined;
}

/**
 * Finds the committed file from which this cluster takes the server's values.
 * @param folder any folder of the clone
 * @throws Error that says why the clone cannot be used
 */
export async function deriveGitConfig(
  { here, argoCd }: GitSource,
  folder: string,
  project: string,
): Promise<GitAnswer> {
  const checkout = await git(folder, "rev-parse", "--show-toplevel").catch((cause: unknown) => {
    throw new Error(`it is not a Git clone (${gitErrorText(cause)})`, { cause });
  });
  await assertProjectIsApart(checkout, realpathSync(project));
  const file = argoCd
    ? await findArgoCdFile(argoCd, checkout)
    : { helmRelease: await findHelmReleaseFile(checkout, here) };
  const answer = { checkout, ...file, ...(await unusedBranch(checkout)) };
  if (!configSchema.shape.git.safeParse(answer).success)
    throw new Error(`the config key git does not accept the path ${checkout}/${valuesFileOf(answer)}`);
  return answer;
}

/** Returns another name if the default branch exists, because it then has the commits of another cluster's migration. */
async function unusedBranch(checkout: string): Promise<Pick<GitAnswer, "branch">> {
  const { branch: usual } = configSchema.shape.git.unwrap().parse({ checkout: "." });
  const refs = (
    await git(checkout, "for-each-ref", "--format=%(refname)", "refs/heads", "refs/remotes")
  ).split("\n");
  let branch = usual;
  for (let number = 2; refs.some((ref) => ref.endsWith(`/${branch}`)); number++)
    branch = `${usual}-${number}`;
  return branch === usual ? {} : { branch };
}

/** Adds a patch in this cluster's overlay if other clusters read the file, and says where the values will go. */
async function avoidSharedFile(
  answer: GitAnswer,
  here: LiveInstallation,
): Promise<{ readonly answer: GitAnswer; readonly explanation: string }> {
  const { shared, overlay } = await findSharedFiles(answer, here);
  const [sharing] = describeSharing(shared);
  if (sharing === undefined) return { answer, explanation: `It will edit ${valuesFileOf(answer)}.` };
  if (overlay === undefined)
    return {
      answer,
      explanation: `${sharing}. This cluster needs a file of its own for the new values, and the first preview shows how to make one.`,
    };
  return {
    answer: { ...answer, patch: overlay.patch },
    explanation: `${sharing}. So the last stage will leave that file alone, and write to ${overlay.patch}.`,
  };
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
