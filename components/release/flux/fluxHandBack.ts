// Makes Flux or the user's tool the field manager of the HelmRelease's fields that this program has written.
// Server-side apply removes a field that has left the manifest only if the applying manager owns it.
import { isOurs, ownersOf, toFieldOwner, withField, type FieldPath } from "../../cluster/fieldOwners.ts";
import { at, textAt } from "../../cluster/fields.ts";
import type { StepContext } from "../../run/step.ts";
import { helmReleaseOf, type Release, type ReleaseName } from "../release.ts";
import { readRelease, releasePath } from "../releaseReader.ts";
import { ownedValues } from "../values/serviceValues.ts";
import { isFromGit, OWNERS_ANNOTATION, wasOwner, WRITTEN_FIELDS } from "./fieldConflicts.ts";
import { fluxLanding } from "./fluxLanding.ts";
import type { Kustomization } from "./fluxObjects.ts";
import { namespaceOf, ownerPath, pausedOwners, RECONCILE } from "./fluxOwner.ts";
import { findSource, sourceOf } from "./fluxSources.ts";
import { requireHelmRelease, type HelmRelease, condition } from "./helmRelease.ts";
import { KubeError } from "../../cluster/kubeClient.ts";

/** A HelmRelease that stays suspended was suspended by hand, so its manifest must not get `spec.suspend`. */
const RETURNED_FIELDS = WRITTEN_FIELDS.filter(([, key]) => key !== "suspend");

/** Returns the paths of the Kustomizations and sources from which this program may have requested a reconciliation. */
export async function reconciledObjects({ kube }: StepContext, release: Release): Promise<string[]> {
  const helmRelease = requireHelmRelease(release);
  const sets = (await pausedOwners(kube, helmRelease)).filter(({ kind }) => kind === "ResourceSet");
  const paths = [helmRelease, ...sets.map(({ object }) => object)].flatMap((one) => ownerPath(one) ?? []);
  const sources = paths.map(async (path) => {
    const ref = sourceOf((await kube.find<Kustomization>(path)) ?? {}, namespaceOf(path));
    return (ref && (await findSource(kube, ref)))?.path ?? [];
  });
  return [...paths, ...(await Promise.all(sources)).flat()];
}

/** Makes Flux an owner of the fields that Git sets. */
export async function adoptFromGit(ctx: StepContext): Promise<void> {
  const release = await readRelease(ctx.kube, ctx.input);
  const live = requireHelmRelease(release);
  const fields = [...RETURNED_FIELDS, ...(await ownedValues(ctx)).map((path) => ["spec", "values", ...path])];
  if (!fields.some((field) => ownersOf(live, field).some(isOurs) && !isFromGit(live, field))) return;
  // A changed spec would make Flux try a failed upgrade again.
  if (condition(live, "Ready")?.status !== "True" || release.annotations[RECONCILE] === "disabled") return;
  try {
    if ((await fluxLanding.waitForGit?.(ctx, release)) === true) await forceApply(ctx, release);
  } catch (error) {
    if (!(error instanceof KubeError)) throw error;
    ctx.log(
      `Warning: Flux has not applied the HelmRelease again (${error.message}). Until it does, a Helm value of the migration stays if you remove it from Git.`,
    );
  }
}

/** Flux skips an object that equals Git. So the interval gets another spelling of the same duration, which Flux corrects. */
async function forceApply(ctx: StepContext, release: Release): Promise<void> {
  const path = releasePath(ctx.input);
  const interval = textAt(requireHelmRelease(release), "spec", "interval") ?? "";
  await ctx.kube.mergePatch(path, { spec: { interval: `${interval}0s` } });
  try {
    await fluxLanding.applyGitAgain?.(ctx, release);
  } finally {
    if (textAt(await ctx.kube.get(path), "spec", "interval") === `${interval}0s`)
      await ctx.kube.mergePatch(path, { spec: { interval } });
  }
}

/** Returns the patch that removes the remaining annotations, and returns fields to their owners from before the pause. */
export function helmReleasePatch(
  name: ReleaseName,
  path: string,
  live: HelmRelease,
): { metadata: object } | undefined {
  if (path !== releasePath(name)) return undefined;
  const { annotations = {}, managedFields = [] } = live.metadata ?? {};
  const isOurPatch = isOurs({ manager: annotations["pulumi.com/patchFieldManager"] ?? "" });
  const removed = [
    ...(isOurPatch ? ["pulumi.com/patchFieldManager", "pulumi.com/patchForce"] : []),
    ...(OWNERS_ANNOTATION in annotations ? [OWNERS_ANNOTATION] : []),
  ];
  if (removed.length === 0) return undefined;
  const returned = managedFields.map((entry) =>
    RETURNED_FIELDS.filter((field) => !entry.subresource && wasOwner(live, field, toFieldOwner(entry)))
      .map((field) => storedPath(name, field))
      .filter((field) => at(live, ...field) !== undefined && ownersOf(live, field).every(isOurs))
      .reduce(withField, entry),
  );
  return {
    metadata: { annotations: Object.fromEntries(removed.map((key) => [key, null])), managedFields: returned },
  };
}

/** Inserts the key of OpenBao's chart into the path of a Helm value, if that chart is a dependency. */
function storedPath(name: ReleaseName, field: FieldPath): FieldPath {
  const { dependency } = helmReleaseOf(name);
  return dependency === undefined || field[1] !== "values"
    ? field
    : ["spec", "values", dependency, ...field.slice(2)];
}
