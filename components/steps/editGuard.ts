// Keeps an apply of the chart from undoing edits of the live objects unnoticed. Nothing here refuses while OpenBao is down.
import { deliveryOf } from "../release/deliveryOf.ts";
import { findLostEdits, judgeEdits, type EditedRelease } from "../release/edits/lostEdits.ts";
import { unplannedChanges } from "../release/edits/unplannedChanges.ts";
import { findOverriddenValues } from "../release/edits/overriddenValues.ts";
import { readRelease } from "../release/releaseReader.ts";
import { Refused, type StepContext } from "../run/step.ts";
import { currentLeader } from "../server/leader.ts";
import { readServerState } from "../server/serverState.ts";
import { forgetObjects, rememberedObjects } from "../release/edits/objectsBefore.ts";

/** @throws Refused if the next apply would undo an edit that the user has not given up (F102) */
export async function refuseLosingEdits(ctx: StepContext<"discardEdits">): Promise<void> {
  const release = await availableRelease(ctx);
  const lost = release && (await findLostEdits(ctx.kube, release)).lost;
  if (lost !== undefined)
    throw new Refused(
      `applying the chart would undo edits in the cluster. ${lost.why}. OpenBao is still available`,
      "F102",
      lost.remedy,
    );
}

/** @throws Refused if Helm's record of the apply that has just ended shows that a post-renderer overrides our values (F102) */
export async function refuseOverriddenValues({ kube, input }: StepContext): Promise<void> {
  const overridden = await findOverriddenValues(kube, input, await readRelease(kube, input), true);
  if (overridden !== undefined)
    throw new Refused(`${overridden.why}. OpenBao is still available`, "F102", overridden.remedy);
}

/**
 * Compares the live objects with those of `rememberObjects`, which are forgotten unless it refuses.
 * @throws Refused if the apply has changed more than the migration's values, without the user's consent (F102)
 */
export async function refuseUnplannedChanges(ctx: StepContext<"discardEdits">): Promise<void> {
  const { kube, input } = ctx;
  const before = deliveryOf(input).readsValues ? undefined : await rememberedObjects(ctx);
  if (before === undefined) return;
  const release = await availableRelease(ctx);
  const lost = release && judgeEdits(await unplannedChanges(kube, input, before), release, true);
  if (lost !== undefined)
    throw new Refused(
      `applying the chart has changed more than the preview showed. ${lost.why}. OpenBao is still available`,
      "F102",
      lost.remedy,
    );
  await forgetObjects(ctx);
}

/** Returns undefined unless the first server is unsealed, and on Raft has a leader. */
async function availableRelease(ctx: StepContext<"discardEdits">): Promise<EditedRelease | undefined> {
  const { release, status0, statefulSet } = await readServerState(ctx);
  if (status0?.sealed !== false || statefulSet.spec?.replicas === 0) return undefined;
  if (status0.storageType === "raft" && (await currentLeader(ctx)) === undefined) return undefined;
  return { name: ctx.input, release, version: status0.version };
}
