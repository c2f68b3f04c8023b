import type { KubeObject } from "../../cluster/kubeObject.ts";
import type { StepContext } from "../../run/step.ts";
import { patchWhenIdle } from "./applicationRequests.ts";
import { whoSynced } from "./brokenPause.ts";
import { readPin } from "./pinnedRelease.ts";
import { blockPatch } from "./syncBlock.ts";

/**
 * Blocks the syncs of the Application if it is paused. It does not after somebody else's sync, because the block
 * would replace the only record of that sync.
 */
export async function blockSyncs(ctx: StepContext): Promise<void> {
  const pin = await readPin(ctx.kube, ctx.input);
  if (pin === undefined) return;
  await patchWhenIdle(ctx, await ctx.kube.get<KubeObject>(pin.path), (idle) =>
    whoSynced(idle, pin, ctx.input) === undefined ? blockPatch(idle) : undefined,
  );
}
