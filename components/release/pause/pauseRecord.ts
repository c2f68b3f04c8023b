import type { V1CronJob } from "@kubernetes/client-node";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { whoResumed } from "../flux/fieldConflicts.ts";
import type { StepContext, Obstacle } from "../../run/step.ts";
import { readRelease, releasePath } from "../releaseReader.ts";
import { APPLYING_ANNOTATION, PAUSED_ANNOTATION, type PauseState, type Release } from "../release.ts";
import { deliveryInfo } from "../deliveryInfo.ts";
import { RECONCILE, pausedOwners } from "../flux/fluxOwner.ts";
import { helmReleaseIn } from "../flux/helmRelease.ts";
import { isResourceSet, isDisabled, OPERATOR_RECONCILE } from "../flux/resourceSet.ts";
import { requestNow } from "../flux/fluxPause.ts";
import { annotateResourceSet } from "../flux/fluxCommands.ts";
import { readState, readAllAttempts } from "../../run/state/readState.ts";
import type { StepRecords } from "../../cluster/stepRecords.ts";

/** An object that can be suspended: a Kustomization, a HelmRelease or a CronJob. */
export interface Suspendable extends KubeObject {
  spec?: { suspend?: boolean };
}

/**
 * An object that could change the server or its data during the migration, and so is paused: the release, a
 * Kustomization or ResourceSet that applies it, or a CronJob.
 */
export interface Writer extends PauseState {
  readonly path: string;
  /** Undefined for a release that has no object of its own, and is paused with the pause Secret. */
  readonly object: Suspendable | undefined;
}

/**
 * The settings of an object before this program paused it. An absent field is restored as absent, not as
 * false.
 */
export interface BeforePause {
  readonly suspend?: boolean;
  /** Value of kustomize-controller's `reconcile` annotation. */
  readonly reconcile?: string;
  /** Value of the Flux Operator's `reconcile` annotation. Only a ResourceSet has it. */
  readonly operatorReconcile?: string;
}

/**
 * The original settings of each paused object, by API path. The record is written to the journal before the
 * first change, and step resume restores it.
 */
export type PauseRecord = Readonly<Record<string, BeforePause>>;

/**
 * Returns the objects to pause, in order: the release's owners, the release, and the namespace's CronJobs. An
 * owner is first, because it would otherwise remove `suspend` from the objects that it applies.
 * @param known the release, if the caller reads it anyway
 */
export async function writersOf(ctx: StepContext, known?: Release | Promise<Release>): Promise<Writer[]> {
  const path = releasePath(ctx.input);
  const cronJobs = `/apis/batch/v1/namespaces/${ctx.input.namespace}/cronjobs`;
  const [release, jobs] = await Promise.all([
    known ?? readRelease(ctx.kube, ctx.input),
    ctx.kube.list<V1CronJob & KubeObject>(cronJobs),
  ]);
  const owners = await pausedOwners(ctx.kube, helmReleaseIn(release));
  return [
    ...owners.map((owner) => writerOf(owner.path, owner.object)),
    { path, object: helmReleaseIn(release), suspended: release.suspended, annotations: release.annotations },
    ...jobs.map((object) => writerOf(`${cronJobs}/${object.metadata?.name}`, object)),
  ];
}

export function writerOf(path: string, object: Suspendable): Writer {
  return {
    path,
    object,
    ...pauseStateOf(object),
    ...(isResourceSet(path) && { suspended: isDisabled(object) }),
  };
}

export function pauseStateOf({ metadata, spec }: Suspendable): PauseState {
  return { suspended: spec?.suspend === true, annotations: metadata?.annotations ?? {} };
}

/** Returns true if the object has this program's pause annotation. */
export function isMarked({ annotations }: Pick<PauseState, "annotations">): boolean {
  return annotations[PAUSED_ANNOTATION] !== undefined;
}

/** Returns true if this result of `writersOf` is a Kustomization or a ResourceSet. */
export function isOwner({ path }: Writer): boolean {
  return path.includes("/kustomizations/") || isResourceSet(path);
}

export function isPaused(release: PauseState): boolean {
  return release.suspended && isMarked(release);
}

/**
 * Returns true if the owner is suspended, has the pause annotation, and has reconciliation disabled.
 * Without the last, a parent Kustomization could resume it with `suspend: false` from Git (I38).
 */
export function isOwnerPaused(owner: PauseState): boolean {
  return isPaused(owner) && owner.annotations[RECONCILE] === "disabled";
}

/**
 * Returns a merge patch that suspends the Kustomization, ResourceSet or CronJob at `path`, and keeps the
 * Kustomization that applies it from reverting that.
 */
export function ownerPause(path: string, holder: string): object {
  const annotations = { [PAUSED_ANNOTATION]: holder, [RECONCILE]: "disabled" };
  if (!isResourceSet(path)) return { metadata: { annotations }, spec: { suspend: true } };
  // The answer to this request shows that the operator has seen the pause.
  return { metadata: { annotations: { ...annotations, [OPERATOR_RECONCILE]: "disabled", ...requestNow() } } };
}

/**
 * Returns a merge patch that removes the pause annotation and restores `spec.suspend`. If that field was
 * absent before the pause, it is removed.
 */
export function unpausePatch(before: BeforePause | undefined) {
  return {
    metadata: { annotations: { [PAUSED_ANNOTATION]: null } },
    spec: { suspend: before?.suspend ?? null },
  };
}

/**
 * Returns a merge patch that undoes `ownerPause`. It also restores the `reconcile` annotation, so that the
 * parent Kustomization manages the object again.
 */
export function ownerUnpausePatch(path: string, before: BeforePause | undefined): object {
  const patch = unpausePatch(before);
  const annotations = { ...patch.metadata.annotations, [RECONCILE]: before?.reconcile ?? null };
  if (!isResourceSet(path)) return { ...patch, metadata: { annotations } };
  return {
    metadata: { annotations: { ...annotations, [OPERATOR_RECONCILE]: before?.operatorReconcile ?? null } },
  };
}

/**
 * Returns the newest record of original settings in the journal, written by step pause or by a rollback that
 * paused again. Returns an empty record if there is none. Entries from before the end of a rollback are
 * searched too, because a rollback can end with everything still paused.
 */
export async function journaledRecord(ctx: StepContext): Promise<PauseRecord> {
  return recordIn(await readState(ctx)) ?? recordIn(await readAllAttempts(ctx)) ?? {};
}

function recordIn(migration: StepRecords): PauseRecord | undefined {
  const pauses = migration.step(["pause", "rollback-begin"]).starts;
  return pauses.map(({ observed }) => observed.before).findLast((before) => before !== undefined);
}

/**
 * Returns the settings to restore when the pause ends. For an object that is already annotated as paused,
 * they come from the journal, because the live object shows this program's changes. With `keep`, the journal
 * is used for every object that it lists, because somebody else may have changed the live object during the
 * pause.
 */
export async function recordBefore(
  ctx: StepContext,
  writers: readonly Writer[],
  keep: boolean,
): Promise<PauseRecord> {
  const known = await journaledRecord(ctx);
  return Object.fromEntries(
    writers.map((writer) => {
      const earlier = keep || isMarked(writer) ? known[writer.path] : undefined;
      return [writer.path, earlier ?? (isMarked(writer) ? {} : currentSettings(writer))];
    }),
  );
}

function currentSettings({ path, object, annotations }: Writer): BeforePause {
  const operatorReconcile = isResourceSet(path) ? annotations[OPERATOR_RECONCILE] : undefined;
  const reconcile = annotations[RECONCILE];
  return {
    ...(object?.spec?.suspend !== undefined && { suspend: object.spec.suspend }),
    ...(reconcile !== undefined && { reconcile }),
    ...(operatorReconcile !== undefined && { operatorReconcile }),
  };
}

/**
 * Returns the names of the objects that should be suspended, but that somebody has resumed.
 * @param release the API path of the release
 */
export function resumedBySomebody(writers: readonly Writer[], release: string): string[] {
  return writers
    .filter(({ suspended }) => !suspended)
    .filter((writer) => {
      // This annotation means that this program itself resumed the HelmRelease for one upgrade, possibly in a
      // run that then died.
      if (writer.annotations[APPLYING_ANNOTATION] !== undefined) return false;
      // An earlier release of this program may have begun the migration, and did not pause ResourceSets.
      if (isResourceSet(writer.path)) return isMarked(writer);
      return isMarked(writer) || isOwner(writer) || writer.path === release;
    })
    .map(({ path, object }) => {
      const who =
        object &&
        whoResumed(object, isResourceSet(path) ? ["metadata", "annotations", OPERATOR_RECONCILE] : undefined);
      return who === undefined ? shortName(path) : `${shortName(path)} (${who})`;
    });
}

/**
 * Returns true once step resume has begun to end the pause. From then on the migration is in Git, and a
 * rollback is no longer possible. Earlier steps need to know this, because step resume may have died halfway,
 * and a run that has lost Pulumi's state executes every step again (F5).
 */
export async function hasResumed(ctx: StepContext): Promise<boolean> {
  return (await readState(ctx)).phase.name === "landed";
}

/**
 * Reports who broke the pause, by resuming an object, changing a field or upgrading the release. Returns
 * undefined if nobody did, or once step resume has begun. After the server was stopped, a step must neither
 * act concurrently with Flux nor restore values that may be outdated, so it stops and leaves the decision to
 * the user (hazard F53).
 */
export async function pauseBroken(ctx: StepContext): Promise<Obstacle | undefined> {
  if (await hasResumed(ctx)) return undefined;
  const reading = readRelease(ctx.kube, ctx.input);
  const [release, writers] = await Promise.all([reading, writersOf(ctx, reading)]);
  const resumed = resumedBySomebody(writers, releasePath(ctx.input));
  const delivery = deliveryInfo(ctx.input);
  if (resumed.length === 0) return delivery.whyPauseIsBroken?.(ctx.kube, ctx.input, release);
  const { resumedRisk, suspendResumed } = delivery.advice;
  const sets = writers.filter((one) => isResourceSet(one.path) && isMarked(one) && !one.suspended);
  const remedy = [
    ...sets.flatMap(({ path }) => [
      "Disable the ResourceSet again:",
      annotateResourceSet(path, "--overwrite", `${OPERATOR_RECONCILE}=disabled`),
    ]),
    sets.length < resumed.length
      ? suspendResumed
      : "Check that the HelmRelease still has the values of the preview.",
  ];
  return {
    why: `somebody resumed ${resumed.join(", ")} during the migration${resumedRisk === undefined ? "" : `, ${resumedRisk}`}. Nothing was changed since`,
    remedy: sets.length === 0 ? suspendResumed : remedy,
  };
}

/** Shortens an API path to its resource and name, such as `helmreleases/openbao`. */
export function shortName(path: string): string {
  return path.split("/").slice(-2).join("/");
}
