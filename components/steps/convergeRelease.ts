// Brings the release to the state that the migration needs, from whatever state an earlier run or a failed apply has
// left. The cutover, taking its values back, the command repair and the rollback all use it. It can be interrupted at any
// point, because it decides from the cluster what is left to do.
import { isDeepStrictEqual } from "node:util";
import { applyRelease, pauseIfLeftResumed } from "../release/applyRelease";
import { deliveryOf } from "../release/deliveryOf";
import { readRelease } from "../release/releaseReader";
import { merged } from "../release/values/mergeValues";
import type { StepContext } from "../run/step";
import { rendersRaft } from "../server/renderedConfig";

/** The Helm values from before the migration, or the release's values for Raft with these changes. */
export type ReleaseState =
  { readonly storage: "file" } | { readonly storage: "raft"; readonly values?: Record<string, unknown> };

/**
 * Stores the desired Helm values, and has them applied unless the live objects are known to have them.
 * @param force true to apply them in any case, because somebody else has changed the live objects
 * @throws Refused if the values cannot be applied (F54); KubeError with reason Timeout
 */
export async function convergeRelease(ctx: StepContext, wanted: ReleaseState, force = false): Promise<void> {
  const delivery = deliveryOf(ctx.input);
  const read = () => readRelease(ctx.kube, ctx.input);
  const missing = async (): Promise<string | undefined> => {
    const isRaft = await rendersRaft(ctx);
    if (isRaft === (wanted.storage === "raft")) return undefined;
    return `the server's ConfigMap still selects ${isRaft ? "Raft" : "file storage"}`;
  };
  const before = await read();
  if (wanted.storage === "file") await delivery.restoreValues(ctx, before);
  else if (!isDeepStrictEqual(merged(before.values, wanted.values ?? {}), before.values))
    await delivery.patchValues(ctx, wanted.values ?? {});
  const [desired, lack] = await Promise.all([read(), missing()]);
  const isCurrent = isDeepStrictEqual(desired.values, before.values) && delivery.isApplied(desired);
  if (isCurrent && lack === undefined && !force) return pauseIfLeftResumed(ctx);
  await applyRelease(ctx, missing);
}
