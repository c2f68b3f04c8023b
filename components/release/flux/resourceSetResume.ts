import { ownersOf } from "../../cluster/fieldOwners.ts";
import { at, textAt } from "../../cluster/fields.ts";
import { ownedValues } from "../values/serviceValues.ts";
import type { StepContext } from "../../run/step.ts";
import { until, adviseOnTimeout } from "../../run/until.ts";
import { isMarked, pauseStateOf, type PauseRecord } from "../pause/pauseRecord.ts";
import { readRelease, releasePath } from "../releaseReader.ts";
import { describeReadyCondition } from "./fluxObjects.ts";
import { RECONCILE, type Owner } from "./fluxOwner.ts";
import { requestNow } from "./fluxPause.ts";
import { requireHelmRelease, type HelmRelease } from "./helmRelease.ts";
import {
  hasApplied,
  isDisabled,
  OPERATOR_MANAGER,
  OPERATOR_RECONCILE,
  timeoutSeconds,
  type ResourceSet,
  hasAnswered,
} from "./resourceSet.ts";

/** Waits for a reconciliation that began before the ResourceSet was disabled. */
export async function waitForResourceSet(ctx: StepContext, path: string): Promise<void> {
  const set = await ctx.kube.get<ResourceSet>(path);
  const what = `the Flux Operator to finish its work on the disabled ResourceSet ${set.metadata?.name}`;
  await until(what, ctx.input.podTimeoutSeconds + timeoutSeconds(set), async () =>
    hasAnswered(await ctx.kube.get<ResourceSet>(path)) ? { value: true } : { seen: "no answer yet" },
  ).catch(adviseOnTimeout("Make sure that the Flux Operator is running."));
}

/**
 * Lets a paused ResourceSet run again, and lets the Kustomization that applies it update it. Both happen in one
 * write, so that a killed run cannot leave the old template running with no way for Git to replace it. The
 * pause annotation stays until the HelmRelease is resumed.
 * @returns false if the ResourceSet stays disabled, as the user had it before the migration
 */
export async function enableResourceSet(
  ctx: StepContext,
  { path, object }: Owner,
  before: PauseRecord,
): Promise<boolean> {
  if (!isMarked(pauseStateOf(object)) || !isDisabled(object)) return !isDisabled(object);
  const { reconcile = null, operatorReconcile = null } = before[path] ?? {};
  const annotations = { [RECONCILE]: reconcile, [OPERATOR_RECONCILE]: operatorReconcile };
  return !isDisabled(await ctx.kube.mergePatch<ResourceSet>(path, { metadata: { annotations } }));
}

/** Requests a reconciliation, and waits until the ResourceSet has applied its template. */
export async function reconcileResourceSet(ctx: StepContext, path: string): Promise<void> {
  const set = await ctx.kube.mergePatch<ResourceSet>(path, { metadata: { annotations: requestNow() } });
  const seconds = ctx.input.podTimeoutSeconds + timeoutSeconds(set);
  await until(`ResourceSet ${set.metadata?.name} to apply its template`, seconds, async () => {
    const seen = await ctx.kube.get<ResourceSet>(path);
    return hasApplied(seen) ? { value: true } : { seen: describeReadyCondition(seen) };
  });
}

/**
 * Returns the migration's Helm values that the template of the running ResourceSet does not set. Comparing the
 * values cannot find these, because server-side apply keeps the fields that a template omits.
 */
export async function valuesNotInTemplate(ctx: StepContext, path: string): Promise<string[]> {
  const read = async () => requireHelmRelease(await readRelease(ctx.kube, ctx.input));
  const release = await read();
  if (notManagedByOperator(release, await ownedValues(ctx)).length === 0) return [];
  // The operator skips an object that already equals its template, and then does not become a field manager of
  // the new values. Spell the interval differently, with the same duration, so that it applies the HelmRelease.
  // That also restores the spelling.
  const interval = `${textAt(release, "spec", "interval") ?? ""}0s`;
  await ctx.kube.mergePatch(releasePath(ctx.input), { spec: { interval } });
  await reconcileResourceSet(ctx, path);
  return notManagedByOperator(await read(), await ownedValues(ctx));
}

function notManagedByOperator(release: HelmRelease, owned: readonly (readonly string[])[]): string[] {
  return owned
    .filter((path) => at(release.spec?.values, ...path) !== undefined)
    .filter(
      (path) =>
        !ownersOf(release, ["spec", "values", ...path]).some(({ manager }) => manager === OPERATOR_MANAGER),
    )
    .map((path) => path.join("."));
}
