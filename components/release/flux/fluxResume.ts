import type { EveryStep } from "../../cluster/stepFacts.ts";
import { differenceLine, valueDifferences, type ValueDifference } from "../values/valueDifferences.ts";
import { ownedValues } from "../values/serviceValues.ts";
import { ownersNow } from "./fieldConflicts.ts";
import { appliedSince, describeReadyCondition, runSeconds, type Kustomization } from "./fluxObjects.ts";
import { restorePatch, VALUES_ANNOTATION, valuesAsRecord } from "../values/originalValues.ts";
import {
  isMarked,
  ownerPause,
  unpausePatch,
  type BeforePause,
  type PauseRecord,
  pauseStateOf,
} from "../pause/pauseRecord.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { until } from "../../run/until.ts";
import { ownValues, APPLYING_ANNOTATION, helmReleaseOf, wantsRaft } from "../release.ts";
import { isChartInFolder } from "./nextChart.ts";
import { ownChart } from "./ownChart.ts";
import {
  isAsPaused,
  upgradeWithoutPause,
  PAUSED_SPEC,
  requestNow,
  restoreUpgradePatch,
} from "./fluxPause.ts";
import { readRelease, releasePath } from "../releaseReader.ts";
import { kubectl } from "../../config/commands.ts";
import { UPGRADE_ANNOTATION, type HelmRelease, requireHelmRelease, fluxRelease } from "./helmRelease.ts";
import { ownerPath, RECONCILE, isAppliedByResourceSet, pausedOwners, namespaceOf } from "./fluxOwner.ts";
import {
  enableResourceSet,
  reconcileResourceSet,
  valuesNotInTemplate,
  waitForResourceSet,
} from "./resourceSetResume.ts";
import { isSourceReadable, refreshSource, STAYS_PAUSED } from "./followedSource.ts";
import { sourceOf } from "./fluxSources.ts";
import { reconcileKustomization } from "./gitRun.ts";
import { isDisabled, isResourceSet } from "./resourceSet.ts";
import { NotMerged } from "../../run/awaitedMerge.ts";
import { helmValues, pathOf, VALUES, type HelmValues } from "../../chart/values.ts";
import { FILE_SERVER_ANNOTATION } from "../oldServer/oldServerRecord.ts";
import { planOldServer } from "../oldServer/oldServerPlan.ts";
import { readLiveServer } from "../oldServer/liveServer.ts";
import { askToKeepPins, ChartHasChanged, hasPins, knownPins, namePins, showPins } from "../oldServer/pins.ts";
import { addPins, removePins } from "./fluxPins.ts";

/**
 * Resumes the HelmRelease and the Kustomization or ResourceSet that applies it. That owner is resumed first, while
 * the HelmRelease is still suspended, so that the values from Git can be checked before helm-controller acts
 * on them.
 * @throws Refused if somebody changed `spec.upgrade` during the pause, which is then not overwritten (F53).
 * Also if Git reverts a value that this program has set: both objects are then suspended again, and the
 * values are restored (F69).
 */
export async function resumeFromGit(
  ctx: StepContext<"git">,
  release: HelmRelease,
  before: PauseRecord,
): Promise<void> {
  const path = releasePath(ctx.input);
  const owner = ownerPath(release);
  const settled = await restoreReleaseSettings(ctx, release, before[path]);
  const patched = await removePins(ctx, settled);
  if (owner !== undefined) await resumeOwner(ctx, owner, before[owner], patched);
  else if (isAppliedByResourceSet(release)) await resumeResourceSets(ctx, before, patched);
  await keepOldStorage(ctx, patched);
  const patch = unpausePatch(before[path]);
  const annotations = {
    ...patch.metadata.annotations,
    [VALUES_ANNOTATION]: null,
    [FILE_SERVER_ANNOTATION]: null,
    ...requestNow(),
  };
  await ctx.kube.mergePatch(path, { ...patch, metadata: { annotations } });
}

/**
 * Undoes the pause on the HelmRelease, except for `spec.suspend`. Afterwards kustomize-controller may write
 * the HelmRelease again, but helm-controller does not act on it yet.
 */
async function restoreReleaseSettings(
  ctx: StepContext,
  release: HelmRelease,
  before: BeforePause | undefined,
): Promise<HelmRelease> {
  const original = release.metadata?.annotations?.[UPGRADE_ANNOTATION];
  if (original !== undefined && !isAsPaused(release)) {
    const { namespace, name } = helmReleaseOf(ctx.input);
    const now = JSON.stringify(release.spec?.upgrade ?? null).slice(0, 200);
    throw new Refused(
      `somebody changed spec.upgrade of the HelmRelease while it was paused: it is ${now}, and this program would put back ` +
        `${original.slice(0, 200)}. Nothing was resumed`,
      "F53",
      [
        "Set spec.upgrade as you want it. Then remove the saved copy, so that your value stays:",
        kubectl(["annotate", "helmrelease", name, `${UPGRADE_ANNOTATION}-`], { namespace }),
      ],
    );
  }
  const patched = await ctx.kube.mergePatch<HelmRelease>(releasePath(ctx.input), {
    metadata: {
      annotations: {
        [UPGRADE_ANNOTATION]: null,
        [APPLYING_ANNOTATION]: null,
        [RECONCILE]: before?.reconcile ?? null,
      },
    },
    ...(original !== undefined && {
      spec: { upgrade: restoreUpgradePatch(JSON.parse(original) as Record<string, unknown> | null) },
    }),
  });
  return ownChart(ctx.input, patched);
}

/**
 * Resumes the Kustomization, waits until it has applied Git, and verifies that the migration's Helm values
 * are unchanged.
 * @throws Refused if Git changes a value that this program has set (F69); KubeError with reason Timeout if
 * the Kustomization does not apply Git.
 */
async function resumeOwner(
  ctx: StepContext<"git">,
  path: string,
  before: BeforePause | undefined,
  release: HelmRelease,
): Promise<void> {
  let owner = await ctx.kube.get<Kustomization>(path);
  if (isMarked(pauseStateOf(owner))) {
    // Restore only `spec.suspend`. The pause annotation and the annotation that keeps a parent Kustomization
    // away are removed later, after the HelmRelease is resumed.
    owner = await ctx.kube.mergePatch<Kustomization>(path, { spec: { suspend: before?.suspend ?? null } });
  }
  if (owner.spec?.suspend === true) return;
  await until(
    `Kustomization ${owner.metadata?.name} to apply Git`,
    // A reconciliation that began before the pause runs until its own timeout, because suspending does not
    // stop its health check.
    ctx.input.podTimeoutSeconds + runSeconds(owner),
    async () => {
      owner = await ctx.kube.get<Kustomization>(path);
      return appliedSince(owner) ? { value: true } : { seen: describeReadyCondition(owner) };
    },
  );
  const now = requireHelmRelease(await readRelease(ctx.kube, ctx.input));
  const differences = await ownedDifferences(ctx, now, release);
  if (differences.length === 0) {
    const same = now.metadata?.generation === release.metadata?.generation;
    ctx.log(
      `Kustomization ${owner.metadata?.name} has applied Git; ${same ? "the HelmRelease is unchanged" : "the HelmRelease changed, but not in the values that the migration set"}`,
    );
    return;
  }
  const owners = await pausedOwners(ctx.kube, release);
  await pauseAgain(
    ctx,
    owners.map((one) => one.path),
    now,
    release,
  );
  const listed = differences.slice(0, 10).map(differenceLine).join("; ");
  if (isLanding(ctx) && !(await isSourceReadable(ctx, path)))
    throw new NotMerged(
      `${STAYS_PAUSED}. These still differ, in your file or through a patch in an overlay: ${listed}`,
    );
  throw new Refused(
    `Git would undo the migration: ${listed}. The server was not touched: the ` +
      "Kustomization and the HelmRelease are suspended again, with their values as before",
    "F69",
    "Correct these values in Git. A patch in an overlay may set them, too.",
  );
}

/**
 * Resumes the ResourceSet that applies the HelmRelease, with those above it, and verifies that its template has
 * the HelmRelease's Helm values. Only the operator can render the template, so it applies it to the suspended HelmRelease.
 * @throws Refused if the template changes or lacks a value that this program has set (F69); KubeError with reason
 * Timeout if a ResourceSet does not apply its template.
 */
async function resumeResourceSets(
  ctx: StepContext,
  before: PauseRecord,
  release: HelmRelease,
): Promise<void> {
  const sets = await pausedOwners(ctx.kube, release);
  for (const set of sets) {
    if (!(await enableResourceSet(ctx, set, before))) return;
    await applyNewestCommit(ctx, ownerPath(set.object));
    await reconcileResourceSet(ctx, set.path);
  }
  const { path, name } = sets.at(-1)!;
  const absent = wantsRaft(fluxRelease(release)) ? await valuesNotInTemplate(ctx, path) : [];
  const now = requireHelmRelease(await readRelease(ctx.kube, ctx.input));
  const faults = [
    ...(await ownedDifferences(ctx, now, release)).map(differenceLine),
    ...absent.map((value) => `${value} (missing)`),
  ];
  if (faults.length === 0) return ctx.log(`the template of ResourceSet ${name} has the HelmRelease's values`);
  await pauseAgain(
    ctx,
    sets.map((set) => set.path),
    now,
    release,
  );
  const listed = faults.slice(0, 10).join("; ");
  if (isLanding(ctx))
    throw new NotMerged(
      `${STAYS_PAUSED}. These still differ in the template of ResourceSet ${name}: ${listed}`,
    );
  throw new Refused(
    `the template of ResourceSet ${name} does not have the Helm values that the server runs with: ${listed}. ` +
      "The server was not touched: the ResourceSet and the HelmRelease are paused again, with their values as before",
    "F69",
    "Set these values in spec.values of the HelmRelease in that template, and merge the change.",
  );
}

/** Compares only the values that the migration sets. Git may add others to a section that was empty. */
async function ownedDifferences(
  ctx: StepContext,
  now: HelmRelease,
  before: HelmRelease,
): Promise<ValueDifference[]> {
  const owned = await ownedValues(ctx);
  const ownedIn = ({ spec }: HelmRelease): HelmValues =>
    helmValues(valuesAsRecord(spec?.values ?? {}, owned));
  return valueDifferences(ownedIn(now), ownedIn(before));
}

/**
 * Makes sure after a rollback that the HelmRelease, as its manifest has it, starts the server on the old storage. The chart
 * may have changed during the pause, in Git or through a version range.
 * @throws ChartHasChanged if Git lacks a value for that
 */
async function keepOldStorage(ctx: StepContext, before: HelmRelease): Promise<void> {
  const { kube, input } = ctx;
  if (isLanding(ctx)) return;
  const { kind, storage } = await readLiveServer(kube, input);
  if (storage !== kind.type) return;
  const release = await readRelease(kube, input);
  const { chart, pins } = await planOldServer(kube, input, release);
  if (!hasPins(pins)) return;
  const owners = await pausedOwners(kube, before);
  // An owner that the user had suspended has not applied Git, and will not.
  if (
    owners.length === 0 ||
    owners.some(({ object }) => pauseStateOf(object).suspended || isDisabled(object))
  ) {
    await kube.mergePatch(releasePath(input), {
      spec: { values: ownValues(input, helmValues(knownPins(pins))) },
    });
    return askToKeepPins(ctx, pins, "spec.values in the manifest of the HelmRelease");
  }
  await pauseAgain(
    ctx,
    owners.map(({ path }) => path),
    requireHelmRelease(release),
    before,
  );
  await addPins(ctx, release, knownPins(pins));
  throw new ChartHasChanged(
    `OpenBao is available on the old storage, but Flux and the CronJobs stay paused: with ${chart}, the server may not start on its old store unless Git sets ${namePins(pins)}`,
    "F69",
    [
      isChartInFolder(requireHelmRelease(release))
        ? "In Git, add this to the HelmRelease's spec.values. Then merge the change:"
        : "In Git, give the HelmRelease the exact chart version from before the migration, or add this to its spec.values. Then merge the change:",
      ...showPins(input, pins, kind),
    ],
  );
}

/** A rollback resumes Flux, too, but has nothing to merge. */
function isLanding({ input }: StepContext): boolean {
  return input.step === "resume";
}

/** Has a Kustomization fetch and apply the newest commit, unless the user has suspended it. */
async function applyNewestCommit(ctx: StepContext, path: string | undefined): Promise<void> {
  const object = path === undefined ? undefined : await ctx.kube.find<Kustomization>(path);
  if (path === undefined || object === undefined || object.spec?.suspend === true) return;
  const source = sourceOf(object, namespaceOf(path));
  if (source !== undefined) await refreshSource(ctx, source);
  await reconcileKustomization(ctx, { path, object });
}

async function pauseAgain(
  ctx: StepContext,
  owners: readonly string[],
  now: HelmRelease,
  release: HelmRelease,
): Promise<void> {
  for (const path of owners) await ctx.kube.mergePatch(path, ownerPause(path, ctx.lease.holder));
  // A ResourceSet cannot be kept away from the HelmRelease, so its last reconciliation has to end first.
  for (const path of owners.filter(isResourceSet)) await waitForResourceSet(ctx, path);
  const owned = [...(await ownedValues(ctx)), pathOf(VALUES.standaloneConfig)];
  const values = restorePatch(
    now.spec?.values ?? {},
    valuesAsRecord(release.spec?.values ?? {}, owned),
    owned,
  );
  await ctx.kube.mergePatch(releasePath(ctx.input), {
    metadata: {
      annotations: {
        [RECONCILE]: "disabled",
        [UPGRADE_ANNOTATION]: JSON.stringify(upgradeWithoutPause(now)),
        // Record the field managers again, so that later steps do not report the Kustomization's recent write
        // as a conflict.
        ...ownersNow(now),
      },
    },
    spec: { ...PAUSED_SPEC, ...(values !== undefined && { values: ownValues(ctx.input, values) }) },
  });
  // Record that the release is paused again. Flux's helm-controller has applied nothing, so a rollback is
  // still possible.
  const observed: EveryStep = { pausedAgain: true };
  await ctx.journal.append({ step: ctx.input.step, beat: "refused", observed });
}
