import { execFile } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import {
  HELM_RELEASE_FILE,
  helmValuesText,
  LOCAL_FOLDERS,
  OVERLAY_FILES,
  patchText,
  PLATFORM_TREE,
  releaseText,
  VALUES_FILE,
  type SourceVariant,
} from "./platformFiles.ts";
import { amount } from "../../components/text/text.ts";
import { isolatedGitEnv } from "../tools/isolatedGit.ts";
import { usesDelivery } from "../../components/config/deliveryConfig.ts";

const GIT_SECONDS = 30;
const git = gitAs("Platform");

/** Returns the path of the checkout of the sample GitOps repository inside the folder of a rehearsal run. */
export function checkoutIn(runDir: string): string {
  return join(runDir, "platform");
}

/**
 * Creates the sample GitOps repository in `folder`, with the manifests that install OpenBao as a single
 * commit on branch main. An existing repository with commits is left unchanged.
 * @param clusters with "prod", the cluster local is left out, so that a migration may commit to the base
 * @throws Error if the folder contains other files, or if git fails
 */
export async function makePlatformCheckout(
  folder: string,
  variant: SourceVariant = {},
  clusters: "prod" | "prod and local" = "prod",
): Promise<void> {
  mkdirSync(folder, { recursive: true });
  const found = readdirSync(folder);
  if (found.includes(".git") && (await git(folder, "rev-list", "--all", "--max-count=1")) !== "") return;
  if (found.length > 0 && !existsSync(`${folder}/.git`)) {
    throw new Error(
      `${folder} contains ${amount(found.length, "file")} and no Git repository; expected an empty or new folder`,
    );
  }
  await git(folder, "init", "--quiet", "--template=", "--initial-branch=main");
  cpSync(PLATFORM_TREE, folder, { recursive: true });
  if (clusters === "prod") for (const own of LOCAL_FOLDERS) rmSync(join(folder, own), { recursive: true });
  const patch = join(folder, OVERLAY_FILES.patch);
  writeFileSync(patch, patchText(readFileSync(patch, "utf8"), variant));
  const file = join(folder, HELM_RELEASE_FILE);
  writeFileSync(file, releaseText(readFileSync(file, "utf8"), variant));
  if (!usesDelivery("flux", variant)) {
    rmSync(file);
    mkdirSync(dirname(join(folder, VALUES_FILE)), { recursive: true });
    writeFileSync(join(folder, VALUES_FILE), helmValuesText(variant));
  }
  await git(folder, "add", "--all");
  await git(folder, "commit", "--quiet", "--message=Run OpenBao on one node");
}

/**
 * Returns a function that runs git with `name` as the author. The user's own Git settings (signing, hooks,
 * templates) are not applied.
 */
export function gitAs(name: string): (folder: string | undefined, ...args: string[]) => Promise<string> {
  const email = `${name.toLowerCase()}@rehearsal.example`;
  return async (folder, ...args) => {
    const env = {
      ...isolatedGitEnv({ PATH: process.env["PATH"] }),
      GIT_AUTHOR_NAME: name,
      GIT_AUTHOR_EMAIL: email,
      GIT_COMMITTER_NAME: name,
      GIT_COMMITTER_EMAIL: email,
    };
    const where = folder === undefined ? [] : ["-C", folder];
    const done = await promisify(execFile)("git", [...where, ...args], { env, timeout: GIT_SECONDS * 1000 });
    return done.stdout.trim();
  };
}
