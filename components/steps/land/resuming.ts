import { deliveryOf } from "../../release/deliveryOf.ts";
import { readRelease } from "../../release/releaseReader.ts";
import { isMarked, journaledRecord, ownerUnpausePatch, writersOf } from "../../release/pause/pauseRecord.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { endLeaderOnly } from "../../server/leaderOnly.ts";
import { podUids, restartedPods } from "../../server/serverPods.ts";

/**
 * Undoes `pauseAll`. It resumes only the objects that this program marked as paused, and restores their
 * earlier state, so an object that the user had suspended stays suspended. The release and the Kustomization
 * that applies it are resumed first. That Kustomization's parent may update it again only after the release
 * runs.
 * @throws Refused if somebody has changed the release in the meantime (F53), or if Git would undo the
 * migration (F69)
 */
export async function resumeAll(ctx: StepContext<"git">): Promise<void> {
  // An earlier release of this program may still own the selector of the Service.
  await endLeaderOnly(ctx);
  const before = await journaledRecord(ctx);
  const release = await readRelease(ctx.kube, ctx.input);
  if (isMarked(release)) await deliveryOf(ctx.input).resume(ctx, release, before);
  for (const writer of await writersOf(ctx)) {
    if (!isMarked(writer)) continue;
    await ctx.kube.mergePatch(writer.path, ownerUnpausePatch(writer.path, before[writer.path]));
  }
}

/**
 * Calls `resumeAll`, and waits until the release is applied. It does not wait for a release that the user had
 * suspended before, which stays suspended.
 * @throws Refused if resuming has restarted a server pod (I39)
 */
export async function resumeWithoutRestart(ctx: StepContext<"git">): Promise<void> {
  const before = await podUids(ctx);
  await resumeAll(ctx);
  const release = await readRelease(ctx.kube, ctx.input);
  if (!release.suspended) await deliveryOf(ctx.input).waitSettled(ctx);
  const restarted = restartedPods(before, await podUids(ctx));
  if (restarted.length > 0) {
    throw new Refused(`resuming the release restarted ${restarted.join(", ")}, expected no restart`, "I39");
  }
}
