import { deliveryOf } from "./deliveryOf.ts";
import { readRelease } from "./releaseReader.ts";
import { isPaused } from "./pause/pauseRecord.ts";
import { Refused, type StepContext } from "../run/step.ts";
import { APPLYING_ANNOTATION, type Release } from "./release.ts";

/**
 * Has the release's Helm values applied once by the delivery's tool, and waits until `missing`
 * reports that the live objects are complete. The release is still paused afterwards.
 * @throws Refused if the values could not be applied; KubeError with reason Timeout.
 */
export async function applyRelease(
  ctx: StepContext,
  missing: () => Promise<string | undefined>,
): Promise<void> {
  await deliveryOf(ctx.input).apply(ctx, missing);
  if (!isPaused(await readRelease(ctx.kube, ctx.input))) {
    throw new Refused(
      "somebody resumed the release while this program was changing it, so the change may be undone",
      "F53",
      deliveryOf(ctx.input).advice.pauseAgain(ctx.input),
    );
  }
}

/**
 * Verifies that the chart could be applied now. Steps call this before they stop the server, because a
 * stopped server would stay down until somebody fixes the cause.
 * @throws Refused if the tool that applies the chart is blocked (F54)
 */
export async function refuseObstacle(ctx: StepContext): Promise<void> {
  const obstacle = await deliveryOf(ctx.input).obstacle(ctx);
  if (obstacle !== undefined) throw new Refused(obstacle.why, "F54", obstacle.remedy);
}

/**
 * Returns true if a run died while it had temporarily resumed the HelmRelease, so that Flux may still apply
 * it.
 */
export function isLeftResumed(release: Release): boolean {
  return release.annotations[APPLYING_ANNOTATION] !== undefined;
}

/**
 * Pauses the release again if a killed run left it temporarily resumed. This is for steps that do not apply
 * the release, which would pause it again anyway. The caller must have just verified that it owns the Lease.
 */
export async function pauseIfLeftResumed(ctx: StepContext): Promise<void> {
  const release = await readRelease(ctx.kube, ctx.input);
  if (isLeftResumed(release)) await deliveryOf(ctx.input).pause(ctx, release);
}
