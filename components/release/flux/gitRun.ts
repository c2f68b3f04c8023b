import {
  appliedSince,
  isReconciling,
  describeReadyCondition,
  runSeconds,
  type Kustomization,
} from "./fluxObjects.ts";
import { requestNow } from "./fluxPause.ts";
import type { StepContext } from "../../run/step.ts";
import { until } from "../../run/until.ts";
import { ownerPath } from "./fluxOwner.ts";
import { helmReleaseIn } from "./helmRelease.ts";
import type { Release } from "../release.ts";

/** The Kustomization that applies the HelmRelease, if it is not suspended. */
export interface RunningOwner {
  readonly path: string;
  readonly object: Kustomization;
}

/**
 * Waits until the Kustomization that applies the HelmRelease is not reconciling, and returns it. Returns
 * undefined if there is no such Kustomization, or if the user has suspended it.
 */
export async function waitForIdleOwner(
  ctx: StepContext,
  release: Release,
): Promise<RunningOwner | undefined> {
  const path = ownerPath(helmReleaseIn(release));
  const first = path === undefined ? undefined : await ctx.kube.find<Kustomization>(path);
  if (path === undefined || first === undefined || first.spec?.suspend === true) return undefined;
  const seconds = ctx.input.podTimeoutSeconds + runSeconds(first);
  return until<RunningOwner>(`Kustomization ${first.metadata?.name} to end its run`, seconds, async () => {
    const object = await ctx.kube.get<Kustomization>(path);
    return isReconciling(object) ? { seen: describeReadyCondition(object) } : { value: { path, object } };
  });
}

/**
 * Requests a reconciliation, as `flux reconcile kustomization` does, and waits until the Kustomization has
 * applied Git.
 */
export async function reconcileKustomization(
  ctx: StepContext,
  { path, object }: RunningOwner,
): Promise<void> {
  const request = requestNow();
  await ctx.kube.mergePatch(path, { metadata: { annotations: request } });
  const seconds = ctx.input.podTimeoutSeconds + runSeconds(object);
  await until(`Kustomization ${object.metadata?.name} to apply Git once more`, seconds, async () => {
    const current = await ctx.kube.get<Kustomization>(path);
    const handled = Object.values(request).includes(current.status?.lastHandledReconcileAt ?? "");
    return handled && appliedSince(current) && !isReconciling(current)
      ? { value: true }
      : { seen: describeReadyCondition(current) };
  });
}
