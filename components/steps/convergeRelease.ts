// Brings the release to the state that the migration needs, from whatever state an earlier run or a failed apply has
// left. The cutover, taking its values back, the command repair and the rollback all use it. It can be interrupted at any
// point, because it decides from the cluster what is left to do.
import { isDeepStrictEqual } from "node:util";
import { applyRelease, pauseIfLeftResumed } from "../release/applyRelease.ts";
import { deliveryOf } from "../release/deliveryOf.ts";
import { readRelease } from "../release/releaseReader.ts";
import { merged } from "../release/values/mergeValues.ts";
import type { StepContext } from "../run/step.ts";
import { rendersRaft } from "../server/renderedConfig.ts";
import { planOldServer } from "../release/oldServer/oldServerPlan.ts";
import { readLiveServer } from "../release/oldServer/liveServer.ts";
import { hasPins, knownPins, namePins } from "../release/oldServer/pins.ts";
import { pinValues } from "../release/oldServer/pinValues.ts";
import type { Release } from "../release/release.ts";

/** The Helm values from before the migration, or the release's values for Raft with these changes. */
export type ReleaseState =
  { readonly storage: "source" } | { readonly storage: "raft"; readonly values?: Record<string, unknown> };

/**
 * Stores the desired Helm values, and has them applied unless the live objects are known to have them.
 * @param force true to apply them in any case, because somebody else has changed the live objects
 * @throws Refused if the values cannot be applied (F54); KubeError with reason Timeout
 */
export async function convergeRelease(ctx: StepContext, wanted: ReleaseState, force = false): Promise<void> {
  if (wanted.storage === "source") return convergeOnOldStorage(ctx, force);
  const before = await readRelease(ctx.kube, ctx.input);
  if (!isDeepStrictEqual(merged(before.values, wanted.values ?? {}), before.values))
    await deliveryOf(ctx.input).patchValues(ctx, wanted.values ?? {});
  await applyIfNeeded(ctx, before, force, async () =>
    (await rendersRaft(ctx)) ? undefined : "the server's ConfigMap does not select Raft yet",
  );
}

async function convergeOnOldStorage(ctx: StepContext, force: boolean): Promise<void> {
  const { kube, input } = ctx;
  const [before, wasRaft] = await Promise.all([readRelease(kube, input), rendersRaft(ctx)]);
  await pinOldServer(ctx, before);
  await deliveryOf(input).restoreValues(ctx, await readRelease(kube, input));
  const readFault = async (): Promise<string | undefined> => (await readLiveServer(kube, input)).fault;
  if (!wasRaft) return applyIfNeeded(ctx, before, force, readFault);
  await applyIfNeeded(ctx, before, force, async () =>
    (await rendersRaft(ctx)) ? "the server's ConfigMap still selects Raft" : undefined,
  );
  // A chart can render something else than its version suggests. The second round relies on none of its defaults.
  if ((await readFault()) !== undefined) await convergeOnOldStorage(ctx, false);
}

/** Sets the config and the image that the server ran with, if the chart's defaults may no longer give it those. */
async function pinOldServer(ctx: StepContext, release: Release): Promise<void> {
  const pins = knownPins((await planOldServer(ctx.kube, ctx.input, release)).pins);
  if (!hasPins(pins)) return;
  ctx.log(`setting ${namePins(pins)}, so that the server does not depend on the chart's defaults`);
  await pinValues(ctx, release, pins);
}

/** @param missing describes what the live objects still lack, or returns undefined if they are complete */
async function applyIfNeeded(
  ctx: StepContext,
  before: Release,
  force: boolean,
  missing: () => Promise<string | undefined>,
): Promise<void> {
  const [desired, lack] = await Promise.all([readRelease(ctx.kube, ctx.input), missing()]);
  const isCurrent =
    isDeepStrictEqual(desired.values, before.values) && deliveryOf(ctx.input).isApplied(desired);
  if (isCurrent && lack === undefined && !force) return pauseIfLeftResumed(ctx);
  await applyRelease(ctx, missing);
}
