import { pushBranch } from "../../checkout/git.ts";
import { fetchCommit, readCommittedValues } from "../../checkout/committedValues.ts";
import { land } from "../../checkout/landing.ts";
import { landFiles, type LandPlan } from "../../checkout/landPlan.ts";
import type { HardenedValues } from "../../openbao/config/hardenedValues.ts";
import { deliveryOf } from "../../release/deliveryOf.ts";
import type { StepContext } from "../../run/step.ts";
import { convertLandRefusal } from "../land/landRefused.ts";
import { effectiveValues, type Release } from "../../release/release.ts";
import { gitValuesOf } from "../../checkout/gitValues.ts";
import { branchOf } from "../../run/awaitedMerge.ts";
import { askForMerge } from "../land/askForMerge.ts";
import { filesToChange } from "../../checkout/changeSet.ts";

/**
 * Commits the Helm values for the new seal to a separate branch of the checkout, and pushes it if the config
 * says so.
 * @throws AwaitedMerge as long as the Git revision that is applied to the cluster lacks these values (F69)
 */
export function sealInGit(ctx: StepContext<"git">, release: Release, wanted: HardenedValues): Promise<void> {
  return convertLandRefusal("F69", async () => {
    const plan = await buildLandPlan(ctx, release, wanted);
    const { branch, head } = await land(plan);
    if (ctx.input.git?.push === true) {
      await ctx.lease.assertHeld();
      await pushBranch(plan.checkout, branch, head);
    }
    const commit = await appliedCommit(ctx, release, plan);
    if (commit === undefined || (await filesToChange(plan.checkout, plan, commit)).length === 0) return;
    await askForMerge(
      { git: ctx.input.git },
      "harden",
      "No server is changed until the Git revision that is applied to the cluster has the new seal",
    );
  });
}

async function buildLandPlan(
  ctx: StepContext<"git">,
  release: Release,
  harden: HardenedValues,
): Promise<LandPlan> {
  const { git: config, namespace, replicas } = ctx.input;
  if (config === undefined) throw new Error("the step has no checkout; this is a bug");
  const { checkout, replicasVariable, variables } = config;
  const known = await deliveryOf(ctx.input).landing?.variables?.(ctx, release);
  return {
    checkout,
    replicasVariable,
    release: ctx.input.release,
    namespace,
    replicas,
    harden,
    clusterValues: effectiveValues(release),
    referred: release.merged?.referred,
    branch: branchOf(config, "harden"),
    ...landFiles(config, ctx.input),
    ...(variables !== undefined && { variables }),
    ...known,
  };
}

/** Fetches and returns the commit that the delivery applies. Returns undefined if nothing applies values from Git. */
async function appliedCommit(
  ctx: StepContext<"git">,
  release: Release,
  plan: LandPlan,
): Promise<string | undefined> {
  const { landing } = deliveryOf(ctx.input);
  if (!(await landing?.whatAppliesGit(release, gitValuesOf(ctx.input)))) return undefined;
  if (landing?.followedCommit === undefined) return (await readCommittedValues(plan)).commit;
  const followed = await landing.followedCommit(ctx, release);
  if (followed !== undefined) await fetchCommit(plan.checkout, followed.commit);
  return followed?.commit;
}
