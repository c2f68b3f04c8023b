import { deliveryOf } from "../../release/deliveryOf.ts";
import { remoteWithUnmergedBranch } from "../../checkout/committedValues.ts";
import type { StepContext } from "../../run/step.ts";
import type { Release } from "../../release/release.ts";
import { hasMigrationValues } from "../../release/values/originalValues.ts";
import { valueIn, VALUES } from "../../chart/values.ts";
import type { MigrationMethod } from "../../config/migrationMethod.ts";
import { git as gitCommand } from "../../config/commands.ts";
import { remedyOf, type Remedy } from "../../config/remedy.ts";
import { gitValuesOf } from "../../checkout/gitValues.ts";
import type { OverrideLanding } from "../../release/landing.ts";
import { UNLESS_SHARED } from "../../release/deliveryAdvice.ts";

/**
 * Whether Git has the standalone values, so that the release may be resumed after a rollback. If Git still selected
 * Raft, OpenBao would start with an empty store (I1).
 */
export interface GitProof {
  readonly standalone: boolean;
  readonly why: string;
  readonly remedy?: Remedy;
}

/**
 * Checks that Git has the standalone values. It reads the checkout, and gets the newest commit from the
 * remote and from the delivery. If the check itself fails, the result is "not standalone", with the error as
 * the reason.
 */
export async function checkGitIsStandalone(ctx: StepContext<"git">, release: Release): Promise<GitProof> {
  const { git, method } = ctx.input;
  const { landing, override, who } = deliveryOf(ctx.input);
  if (override !== undefined) return checkThroughDelivery(ctx, override).catch(failedProof);
  const later = landing?.checkedOnResume?.(release);
  if (later !== undefined) return { standalone: true, why: later };
  const checkout = gitValuesOf(ctx.input);
  const applier = await landing?.whatAppliesGit(release, checkout);
  if (landing === undefined || applier === undefined)
    return { standalone: true, why: "nothing applies the values from Git" };
  if (git === undefined || checkout === undefined) {
    return {
      standalone: false,
      why: `${applier}, but "openbao-migration:git" names no checkout in which to read the values`,
      remedy: `Make sure that Git has the values from before the migration. Then name the checkout in that config key, or resume ${who} by hand.`,
    };
  }
  try {
    const substitution = await landing.substitution?.(ctx, release);
    const committed = await checkout.newest(substitution);
    if (isOfMigration(committed.values, method))
      return {
        standalone: false,
        why: `${committed.from} has the values for Raft, which the next upgrade of the release would apply. Revert that first`,
        remedy: UNLESS_SHARED,
      };
    // Check the followed commit, too, because it may be from another branch or repository than the checkout's
    // remote.
    const followed = await landing.followedCommit?.(ctx, release);
    if (followed !== undefined && isOfMigration(await checkout.at(followed.commit, substitution), method))
      return {
        standalone: false,
        why: `${who} follows ${followed.from}, which has the values for Raft. Revert that first`,
        remedy: UNLESS_SHARED,
      };
    return (
      (await unmergedBranch(git)) ?? {
        standalone: true,
        why: `${committed.from} has the values of a single server`,
      }
    );
  } catch (error) {
    return failedProof(error);
  }
}

/** The file of a single Raft node may leave its replica count to another place, whereas stage land writes one. */
function isOfMigration(values: Record<string, unknown>, method: MigrationMethod): boolean {
  const hasCount = valueIn(values, VALUES.replicas) !== undefined;
  return hasMigrationValues({ values }, method) && (hasCount || !method.keepsStore);
}

async function checkThroughDelivery(ctx: StepContext<"git">, override: OverrideLanding): Promise<GitProof> {
  const obstacle = await override.whyGitIsNotStandalone(ctx);
  if (obstacle !== undefined) return { standalone: false, ...obstacle };
  const why = `${deliveryOf(ctx.input).who} reports that Git renders a single server`;
  return (ctx.input.git && (await unmergedBranch(ctx.input.git))) ?? { standalone: true, why };
}

async function unmergedBranch(
  git: NonNullable<StepContext<"git">["input"]["git"]>,
): Promise<GitProof | undefined> {
  const remote = await remoteWithUnmergedBranch(git);
  if (remote === undefined) return undefined;
  return {
    standalone: false,
    why: `branch ${git.branch} of ${remote} would bring Raft or the new keys back if somebody merged it`,
    remedy: [
      "Close its pull request, and delete the branch:",
      gitCommand("-C", git.checkout, "push", remote, "--delete", git.branch),
    ],
  };
}

function failedProof(error: unknown): GitProof {
  return {
    standalone: false,
    why: error instanceof Error ? error.message : String(error),
    remedy: remedyOf(error),
  };
}
