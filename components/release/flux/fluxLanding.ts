import { describeOwner, ownersOf } from "../../cluster/fieldOwners.ts";
import type { StepContext } from "../../run/step.ts";
import { followedCommit, readFluxVariables, readsSecrets, whySourceIsOutdated } from "./followedSource.ts";
import { reconcileKustomization, waitForIdleOwner, type RunningOwner } from "./gitRun.ts";
import { checkGitWithoutCheckout } from "./gitWithoutCheckout.ts";
import type { AppliedRelease, Comparison, Drift, Landing } from "../landing.ts";
import type { Release } from "../release.ts";
import { readRelease } from "../releaseReader.ts";
import { valueDifferences } from "../values/valueDifferences.ts";
import { appliedRevision, substitutes, type Kustomization } from "./fluxObjects.ts";
import { namespaceOf, ownerPath, APPLIER_LABELS, applierOf, isAppliedByResourceSet } from "./fluxOwner.ts";
import { commitOf, findSource, sourceOf } from "./fluxSources.ts";
import { helmReleaseIn, requireHelmRelease } from "./helmRelease.ts";
import { reconcileResourceSet } from "./resourceSetResume.ts";
import { isDisabled, type ResourceSet } from "./resourceSet.ts";
import { GIT_MANAGERS, wasFromGit } from "./fieldConflicts.ts";

/** An entry of the HelmRelease's `status.history`, which lists the newest entry first. */
interface HistoryEntry {
  readonly name?: string;
  readonly version?: number;
  readonly status?: string;
  readonly digest?: string;
  readonly chartName?: string;
  readonly chartVersion?: string;
}

/** With Flux, the values reach the HelmRelease from Git only if a Kustomization or a ResourceSet applies it. */
export const fluxLanding: Landing = {
  valuesField: "spec.values",
  valuesRemedy: "Undo the other change, or make the same change in Git by a reviewed commit.",
  needsReapply: false,

  whatAppliesGit(release) {
    const labels = helmReleaseIn(release)?.metadata?.labels ?? {};
    const [kind] = Object.entries(APPLIER_LABELS).find(([, prefix]) => `${prefix}/name` in labels) ?? [];
    return Promise.resolve(kind && `a ${kind} writes the HelmRelease`);
  },

  checkedOnResume(release) {
    const helmRelease = requireHelmRelease(release);
    // A template that sets `spec.suspend` would resume the HelmRelease before its values are checked.
    return isAppliedByResourceSet(helmRelease) && !wasFromGit(helmRelease, ["spec", "suspend"])
      ? "the template of the ResourceSet is checked while it is resumed"
      : undefined;
  },

  async followedCommit(ctx, release) {
    const path = ownerPath(helmReleaseIn(release));
    return path === undefined ? undefined : followedCommit(ctx, path);
  },

  async variables(ctx, release) {
    const path = ownerPath(helmReleaseIn(release));
    if (path === undefined) return {};
    return readFluxVariables(ctx, await ctx.kube.get<Kustomization>(path), namespaceOf(path));
  },

  async substitution(ctx, release) {
    const path = ownerPath(helmReleaseIn(release));
    const owner = path === undefined ? undefined : await ctx.kube.find<Kustomization>(path);
    return owner === undefined ? {} : { substitutes: substitutes(owner), readsSecrets: readsSecrets(owner) };
  },

  whyGitIsOutdated: (ctx, release, git) =>
    git === undefined || isAppliedByResourceSet(helmReleaseIn(release))
      ? checkGitWithoutCheckout(ctx, release)
      : whySourceIsOutdated(ctx, release, git),

  waitForGit: async (ctx, release) =>
    ((await runningResourceSet(ctx, release)) ?? (await waitForIdleOwner(ctx, release))) !== undefined,
  comparison,

  async applyGitAgain(ctx, release) {
    const owner = await waitForIdleOwner(ctx, release);
    const set = await runningResourceSet(ctx, release);
    if (owner !== undefined) await reconcileKustomization(ctx, owner);
    else if (set !== undefined) await reconcileResourceSet(ctx, set);
    else return [];
    return changedByFlux(release, await readRelease(ctx.kube, ctx.input));
  },

  compareHistory: (release, applied) => ({
    drift: release.suspended ? [] : historyDrift(release, applied),
    digest: newestEntry(release)?.digest,
  }),
};

/** Returns the API path of the ResourceSet that applies the HelmRelease, unless it is disabled. */
async function runningResourceSet({ kube }: StepContext, release: Release): Promise<string | undefined> {
  const applier = applierOf(helmReleaseIn(release));
  if (applier?.kind !== "ResourceSet") return undefined;
  const set = await kube.find<ResourceSet>(applier.path);
  return set === undefined || isDisabled(set) ? undefined : applier.path;
}

async function comparison(ctx: StepContext<"git">, release: Release): Promise<Comparison> {
  const managersOf = (path: readonly string[]) =>
    ownersOf(helmReleaseIn(release), ["spec", "values", ...path]);
  const others = (path: readonly string[]) =>
    managersOf(path).filter(({ manager }) => !GIT_MANAGERS.includes(manager));
  const writersOf = (path: readonly string[]) => others(path).map(describeOwner).join(", ");
  const owner = await waitForIdleOwner(ctx, release);
  if (owner === undefined) return { writersOf };
  return {
    writersOf,
    commit: await appliedCommit(ctx, owner),
    variables: await readFluxVariables(ctx, owner.object, namespaceOf(owner.path)),
    // A value comes from Git if kustomize-controller is its only field manager. A value that is only in Git
    // has no field manager to check: the next reconciliation shows whether Git really sets it.
    isDrift: ({ path, kind }) =>
      kind !== "extra" && (others(path).length > 0 || managersOf(path).length === 0),
  };
}

async function appliedCommit(ctx: StepContext, { path, object }: RunningOwner): Promise<string | undefined> {
  const ref = sourceOf(object, namespaceOf(path));
  if (ref === undefined) return undefined;
  const revision = appliedRevision(object);
  if (ref.kind === "GitRepository" && revision !== undefined)
    return commitOf({ status: { artifact: { revision } } }, ref);
  const source = await findSource(ctx.kube, ref);
  return source && commitOf(source.object, ref);
}

/**
 * Returns the fields of the HelmRelease that the extra reconciliation changed. Flux reverts manual changes to
 * the fields that Git sets, so such drift shows up only now.
 */
function changedByFlux(before: Release, after: Release): Drift[] {
  return valueDifferences(helmReleaseIn(after)?.spec, helmReleaseIn(before)?.spec).map(({ path }) => ({
    part: "values",
    object: `HelmRelease ${after.name}`,
    field: ["spec", ...path].join("."),
    how: "changed when Flux applied Git again",
  }));
}

/**
 * Checks that the newest entry of the HelmRelease's history is deployed, and has the same revision and chart
 * as Helm's own record.
 */
function historyDrift(release: Release, { revision, chart }: AppliedRelease): Drift[] {
  const entry = newestEntry(release);
  const makeDrift = (field: string, how: string): Drift => ({
    part: "release",
    object: `HelmRelease ${release.name}`,
    field: `status.history[0]${field}`,
    how,
  });
  if (entry === undefined) return [makeDrift("", "absent")];
  const historyChart = `${entry.chartName} ${entry.chartVersion}`;
  return [
    ...(entry.version === revision
      ? []
      : [makeDrift(".version", `${entry.version}, but Helm's newest revision is ${revision}`)]),
    ...(entry.status === "deployed" ? [] : [makeDrift(".status", String(entry.status))]),
    ...(historyChart === chart
      ? []
      : [makeDrift(".chartVersion", `${historyChart}, but Helm applied ${chart}`)]),
  ];
}

function newestEntry(release: Release): HistoryEntry | undefined {
  return helmReleaseIn(release)?.status?.history?.[0] as HistoryEntry | undefined;
}
