import { existsSync } from "node:fs";
import { renderValues, variablesOf } from "../../components/checkout/renderedValues.ts";
import {
  HELM_RELEASE_FILE,
  OVERLAY_FILES,
  patchedRelease,
  sourceRelease,
  VARIABLES_FILE,
  type SourceVariant,
} from "../source/platformFiles.ts";
import { gitAs } from "../source/platformCheckout.ts";

const git = gitAs("Reviewer");
/** The branch that Flux syncs from. */
export const MAIN = "main";

/**
 * Clones a checkout into the bare repository that Flux syncs from, and adds that repository as the checkout's
 * remote `origin`.
 */
export async function publish(checkout: string, bare: string): Promise<void> {
  if (existsSync(bare)) return;
  await git(undefined, "clone", "--quiet", "--bare", "--", checkout, bare);
  await git(checkout, "remote", "add", "origin", bare);
  await git(checkout, "fetch", "--quiet", "origin");
}

/**
 * Squash-merges `branch` into the main branch, as a reviewer might, so that the branch's own commits never
 * become part of the main branch.
 * @returns the new commit
 * @throws Error from git if the branch was not pushed
 */
export async function squashMerge(bare: string, branch: string): Promise<string> {
  const tree = await git(bare, "rev-parse", "--verify", `refs/heads/${branch}^{tree}`);
  const message = `Run OpenBao on Raft (squashed from ${branch})`;
  const commit = await git(bare, "commit-tree", tree, "-p", `refs/heads/${MAIN}`, "-m", message);
  await git(bare, "update-ref", `refs/heads/${MAIN}`, commit);
  return commit;
}

export async function hasBranch(bare: string, branch: string): Promise<boolean> {
  return (await git(bare, "for-each-ref", `refs/heads/${branch}`)) !== "";
}

/** Describes the server mode that the Helm values on the main branch select, such as "standalone". */
export async function serverModeOnMain(bare: string, variant: SourceVariant = {}): Promise<string> {
  const read = (file: string): Promise<string> => git(bare, "show", `${MAIN}:${file}`);
  const files = {
    helmRelease: HELM_RELEASE_FILE,
    release: "openbao",
    namespace: "openbao",
    ref: sourceRelease(variant),
  };
  const variables = variablesOf(await read(VARIABLES_FILE), VARIABLES_FILE);
  const release = patchedRelease(await read(HELM_RELEASE_FILE), await read(OVERLAY_FILES.patch));
  return describeServerMode(renderValues(release, files, variables));
}

/** Describes the server mode in these Helm values, for example "standalone" or "raft with 3 replicas". */
function describeServerMode(values: object): string {
  const { server } = values as {
    server?: {
      standalone?: { enabled?: boolean };
      ha?: { enabled?: boolean; replicas?: number; raft?: { enabled?: boolean } };
    };
  };
  const raft = server?.ha?.enabled === true && server.ha.raft?.enabled === true;
  if (raft && server?.standalone?.enabled === true) return "raft and standalone";
  return raft ? `raft with ${String(server?.ha?.replicas)} replicas` : "standalone";
}
