import { deliveryOf } from "./deliveryOf";
import { readRelease } from "./releaseReader";
import { isPaused } from "./pause/pauseRecord";
import { Refused, type StepContext } from "../run/step";
import { APPLYING_ANNOTATION, helmReleaseOf, type HelmRelease } from "./helmRelease";
import { kubectl } from "../config/commands";

/**
 * Has the release's values applied once, by whoever delivers it, and waits until `missing` finds nothing missing in the
 * live objects. The release stays paused for everybody else.
 * @throws Refused when they could not be applied; KubeError with reason Timeout.
 */
export async function applyRelease(
  ctx: StepContext,
  missing: () => Promise<string | undefined>,
): Promise<void> {
  await deliveryOf(ctx.input).apply(ctx, missing);
  if (!isPaused(await readRelease(ctx.kube, ctx.input))) {
    const { namespace, name } = helmReleaseOf(ctx.input);
    throw new Refused(
      "somebody resumed the release while this program was changing it, so the change may be undone",
      "F53",
      deliveryOf(ctx.input).hasHelmRelease
        ? [
            "Suspend the HelmRelease again:",
            kubectl(["patch", "helmrelease", name, "--type=merge", "-p", '{"spec":{"suspend":true}}'], {
              namespace,
            }),
          ]
        : [],
    );
  }
}

/**
 * Asked while the server still runs: once it is stopped, it would stay down until somebody has mended the cause.
 * @throws Refused when whoever applies the chart could not do it now (F54)
 */
export async function refuseObstacle(ctx: StepContext): Promise<void> {
  const obstacle = await deliveryOf(ctx.input).obstacle(ctx);
  if (obstacle !== undefined) throw new Refused(obstacle.why, "F54", obstacle.remedy);
}

/** True when a run has died while it let Flux apply the HelmRelease: Flux still may. */
export function isLeftOpen(release: HelmRelease): boolean {
  return release.metadata?.annotations?.[APPLYING_ANNOTATION] !== undefined;
}

/** Ends what such a run has left, where nothing is applied that would end it. The caller has just looked at the Lease. */
export async function holdAgain(ctx: StepContext): Promise<void> {
  const release = await readRelease(ctx.kube, ctx.input);
  if (isLeftOpen(release)) await deliveryOf(ctx.input).pause(ctx, release);
}
