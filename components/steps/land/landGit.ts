// Before: stage verify is done, and the live release has the Helm values for Raft with all replicas.
// After: the configured branch of the Git checkout has the same values, and a text for the pull request is in
// the checkout's .git folder. The branch is pushed only if the config says so. Without a checkout, the values
// are printed instead.
import { writeFileSync } from "node:fs";
import { normalize, relative, resolve } from "node:path";
import { mutating } from "../../cluster/failpoint.ts";
import { withLikeliestPlace } from "../../checkout/valuesPlace.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import { readRelease } from "../../release/releaseReader.ts";
import { SOPS_KEY_SUBJECT } from "../../checkout/sopsKeyFile.ts";
import { git, pushBranch } from "../../checkout/git.ts";
import { land, type LandPlan, type LandResult } from "../../checkout/landing.ts";
import { landPlan } from "../../checkout/landPlan.ts";
import { readLiveInstallation } from "../../release/liveInstallation.ts";
import { committedPaths, findSharedFiles } from "../../checkout/sharedFiles.ts";
import { derivesValues } from "../../run/raftSource.ts";
import { LandRefusal } from "../../run/landRefusal.ts";
import { livePolicies } from "../../checkout/livePolicies.ts";
import { addedServiceValues, ownedValues } from "../../release/values/serviceValues.ts";
import { differenceLine, valueDifferences } from "../../release/values/valueDifferences.ts";
import { pullRequestText, type PullRequest } from "../../checkout/pullRequest.ts";
import { showValuesToKeep } from "./keptValues.ts";
import { convertLandRefusal } from "./landRefused.ts";
import { effectiveValues } from "../../release/release.ts";
import {
  verifiedByAct,
  FORGET_STEPS,
  Refused,
  type Facts,
  type Step,
  type StepContext,
  type Observation,
} from "../../run/step.ts";
import { readServerState } from "../../server/serverState.ts";
import { resultOf, readState } from "../../run/state/readState.ts";
import type { StepEntry } from "../../cluster/stepRecords.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "land-git": {
      file: "landGit";
      facts: {
        values: string;
        branch: string;
        commits: readonly string[];
        files: readonly string[];
        head: string;
        pushed: boolean;
      };
    };
  }
}

/**
 * The file for the pull request's text. It is written to the .git folder, so that the working tree stays
 * clean.
 */
const PULL_REQUEST_FILE = "openbao-raft-pull-request.md";

const READS = ["git", "valuesFile", "talos", "performanceMultiplier"] as const;

export const landGit: Step<"land-git", typeof READS, Facts<"land-git">> = {
  id: "land-git",
  reads: READS,

  async observe(ctx): Promise<Observation<"land-git">> {
    const verified = await resultOf(ctx, "services");
    if (verified === undefined)
      return {
        state: "refuse",
        hazard: "F72",
        why: "stage verify is not done, and must come before land",
        remedy: FORGET_STEPS,
      };
    // This step's branch has the values from before stage harden, so it can no longer be compared with the
    // live values.
    if ((await resultOf(ctx, "seal-values")) !== undefined)
      return { state: "done", observed: { note: "stage harden has changed the values since" } };
    // The step is never assumed to be done, because another machine may run it with a different clone.
    return { state: "todo", observed: {} };
  },

  async act(ctx): Promise<Facts<"land-git">> {
    if (deliveryOf(ctx.input).userAppliesValues) {
      // The user has already put the values into their own tool, before the cutover.
      return { values: "where the tool that applies the chart takes them from" };
    }
    return convertLandRefusal("F69", async (): Promise<Facts<"land-git">> => {
      const { git: checkout } = ctx.input;
      if (checkout === undefined) return showValuesToKeep(ctx);
      const plan = await buildLandPlan(ctx, checkout);
      const result = await land(plan);
      const { release } = await readServerState(ctx);
      // An override is committed exactly as it was applied, and step resume has the delivery compare it with Git.
      const differences =
        plan.override !== undefined
          ? []
          : valueDifferences(result.values, release.values, await ownedValues(ctx));
      if (differences.length > 0) {
        throw new Refused(
          `Git and the live release differ: ${differences.slice(0, 10).map(differenceLine).join("; ")}. Expected no difference: edit the file on the branch so that it has the values of the live release`,
          "F69",
        );
      }
      await writePullRequest(ctx, plan, result, await sharedAmong(ctx, checkout, result));
      const pushed = ctx.input.git?.push === true;
      if (pushed) {
        await ctx.lease.assertHeld();
        await pushBranch(plan.checkout, result.branch, result.head);
      }
      const { branch, commits, files, head } = result;
      return { branch, commits, files, head, pushed };
    });
  },

  verify: verifiedByAct,
};

/**
 * Returns the committed files that other clusters read, for the pull request. The gate lets a run get here with such
 * files, or with a search that fails, only if the user has waived its check.
 */
async function sharedAmong(
  { kube, input }: StepContext,
  git: NonNullable<StepContext<"git">["input"]["git"]>,
  { files }: LandResult,
): Promise<PullRequest["shared"]> {
  const { replicas, method } = input;
  const paths = committedPaths(git, { replicas, makesNewKeys: method.makesNewKeys });
  const written = files.map((file) => normalize(file));
  try {
    const { shared } = await findSharedFiles(paths, await readLiveInstallation(kube, input));
    return shared.filter(({ key, file }) => key === "keySecret" || written.includes(file));
  } catch (error) {
    if (error instanceof LandRefusal) return "unknown";
    throw error;
  }
}

async function writePullRequest(
  ctx: StepContext,
  plan: LandPlan,
  result: LandResult,
  shared: PullRequest["shared"],
): Promise<void> {
  const checkout = resolve(plan.checkout);
  const journal = await readState(ctx);
  const { release, namespace, replicas, delivery } = ctx.input;
  const { themes, files } = withKeyCopy(result, await resultOf(ctx, "git-keys"));
  const text = pullRequestText({
    ...result,
    themes,
    files,
    release,
    namespace,
    replicas,
    journal,
    shared,
    ...(delivery !== undefined && { delivery }),
  });
  const file = resolve(checkout, await git(checkout, "rev-parse", "--git-path", PULL_REQUEST_FILE));
  await mutating(`write ${PULL_REQUEST_FILE}`, () => writeFileSync(file, text));
  ctx.log(`The clone's ${relative(checkout, file)} describes the pull request.`);
}

/**
 * Adds the commit that step git-keys made on the same branch to the lists of commits and files, so that it is
 * reviewed with the others.
 */
function withKeyCopy({ themes, files }: LandResult, written: StepEntry<"git-keys"> | undefined) {
  const file = written?.observed.file;
  return typeof file === "string"
    ? { themes: [SOPS_KEY_SUBJECT, ...themes], files: [file, ...files] }
    : { themes, files };
}

async function buildLandPlan(
  ctx: StepContext<"git" | "talos" | "performanceMultiplier">,
  git: NonNullable<StepContext<"git">["input"]["git"]>,
): Promise<LandPlan> {
  const input = ctx.input;
  const policies = git.networkPolicy === undefined ? [] : await livePolicies(ctx.kube, input);
  if (git.networkPolicy !== undefined && policies.length === 0) {
    ctx.log(
      "the cluster has no network policy openbao-raft, because no policy restricts the server's pods. So no network policy is written to Git",
    );
  }
  const migration = await readState(ctx);
  const release = await readRelease(ctx.kube, input);
  const override = await withLikeliestPlace(
    git.checkout,
    await deliveryOf(input).override?.read(ctx.kube, input),
  );
  const values = { liveValues: effectiveValues(release), referred: release.merged?.referred, override };
  const ours = {
    serviceValues: addedServiceValues(migration),
    keepsStore: derivesValues(input.method, migration),
  };
  const plan = landPlan(git, { ...input, ...ours, ...values }, policies);
  return { ...plan, ...(await deliveryOf(input).landing?.variables?.(ctx, release)) };
}
