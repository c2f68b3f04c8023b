import { wasFromGit } from "./fieldConflicts.ts";
import type { Kustomization } from "./fluxObjects.ts";
import { sourceOf } from "./fluxSources.ts";
import { journaledRecord, shortName } from "../pause/pauseRecord.ts";
import { differenceLine, valueDifferences } from "../values/valueDifferences.ts";
import { ownedValues } from "../values/serviceValues.ts";
import { type StepContext, Refused } from "../../run/step.ts";
import { assertNewRevision, hasRaftFromGit, refreshSource } from "./followedSource.ts";
import { namespaceOf, applierOf, pausedOwners, RECONCILE } from "./fluxOwner.ts";
import { helmReleaseIn, requireHelmRelease } from "./helmRelease.ts";
import { type Release, wantsRaft } from "../release.ts";
import { appliedValues } from "../record/appliedByHelm.ts";
import { OPERATOR_RECONCILE, isDisabled } from "./resourceSet.ts";
import { annotateResourceSet } from "./fluxCommands.ts";
import { at } from "../../cluster/fields.ts";

const NAME_IT = 'Name a checkout of the Git repository in "openbao-migration:git" (checkout and helmRelease)';

/**
 * Returns the reason why the release must stay paused, for a config that names no Git checkout. Without a
 * checkout, the values in Git become visible only when Flux applies them. Step resume therefore lets Flux
 * apply them while the HelmRelease is suspended, and reverts them if they do not select Raft. This function
 * finds the cases in which that attempt is unsafe or certain to fail.
 */
export async function checkGitWithoutCheckout(
  ctx: StepContext,
  release: Release,
): Promise<string | undefined> {
  const applier = applierOf(helmReleaseIn(release));
  if (applier === undefined) return undefined;
  const { path } = applier;
  const applied = await appliedValues(ctx, release);
  const differences =
    applied === undefined ? [] : valueDifferences(release.values, applied, await ownedValues(ctx));
  // These differences are left over from a run that was killed while Flux was applying Git.
  if (differences.length > 0)
    return (
      `${shortName(path)} has written values into the HelmRelease that differ from those that Helm applied: ` +
      `${differences.slice(0, 6).map(differenceLine).join("; ")}. The server was not touched, because the HelmRelease is ` +
      `suspended: leave it suspended. Commit the values that are shown above`
    );
  if (applier.kind === "ResourceSet") return checkResourceSets(ctx, release);
  if (hasRaftFromGit(release)) return undefined;
  if ((await journaledRecord(ctx))[path]?.suspend === true)
    return `${shortName(path)} was already suspended before the migration, so the values in Git cannot be checked through Flux. ${NAME_IT}`;
  if (wasFromGit(requireHelmRelease(release), ["spec", "suspend"]))
    return `Git sets spec.suspend of the HelmRelease, so Flux would resume it before this program could check its values. ${NAME_IT}`;
  const owner = await ctx.kube.get<Kustomization>(path);
  const ref = sourceOf(owner, namespaceOf(path));
  if (ref !== undefined) await refreshSource(ctx, ref);
  return assertNewRevision(ctx, release, path);
}

/**
 * The part of `checkGitWithoutCheckout` for a HelmRelease in the template of a ResourceSet.
 * @throws Refused if the user had disabled a ResourceSet before the migration, which then proves nothing (F69)
 */
async function checkResourceSets(ctx: StepContext, release: Release): Promise<string | undefined> {
  const helmRelease = requireHelmRelease(release);
  if (!wantsRaft(release))
    return "the live HelmRelease no longer has the values for Raft. Leave it suspended, and set them again";
  const before = await journaledRecord(ctx);
  const sets = await pausedOwners(ctx.kube, helmRelease);
  // The operator first applies the template that is in the cluster, before Git can replace it.
  const own = sets.at(-1)!;
  if (
    wasFromGit(helmRelease, ["spec", "suspend"]) &&
    /\bsuspend"?:/.test(JSON.stringify(at(own.object, "spec")))
  )
    return `the template of ${shortName(own.path)} sets spec.suspend of the HelmRelease, so Flux would resume it before this program could check its values. Remove that field from the template, both in Git and in the cluster`;
  for (const { path, object } of sets) {
    if (!isDisabled(object) || before[path]?.operatorReconcile?.toLowerCase() !== "disabled") continue;
    throw new Refused(
      `${shortName(path)} was already disabled before the migration, so its template cannot be checked`,
      "F69",
      [
        "Merge the values for Raft into the template, and then enable the ResourceSet. Stage land disables it again at its end:",
        annotateResourceSet(path, `${OPERATOR_RECONCILE}-`, `${RECONCILE}-`),
      ],
    );
  }
  return undefined;
}
