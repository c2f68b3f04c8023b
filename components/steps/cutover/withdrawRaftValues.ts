// Takes the Helm values for Raft back if a proof fails after they were applied. With those values and without its data
// on Raft, the old server would stay down after its next restart.
import { rollback } from "../../config/commands";
import { remedyOf, type RemedyPart } from "../../config/remedy";
import { deliveryOf } from "../../release/deliveryOf";
import { restoreFileConfig } from "../../release/pause/fileConfig";
import { readRelease } from "../../release/releaseReader";
import { Refused, type Facts, type StepContext } from "../../run/step";
import { removeCopyContainer } from "../../server/copyInPod";
import { rendersRaft } from "../../server/renderedConfig";
import { readServerState } from "../../server/serverState";
import { isGoingDown } from "./applyRaftValues";

const REVERT_VALUES =
  "Your deployment tool still has the Helm values for Raft. Revert them there, and apply them again when the next run asks for them. With Argo CD, sync by hand, because the automatic sync is off.";

/**
 * Runs `proof`. If it refuses while the old server still runs, the server gets its config for file storage back. The
 * placeholder in place of vault.db (the guard) stays, because a server on file storage ignores it.
 * @throws Refused with the proof's reason, and with what a restart of the server would do now
 */
export async function withdrawOnRefusal(ctx: StepContext, proof: () => Promise<void>): Promise<void> {
  try {
    await proof();
  } catch (error) {
    // After F53, somebody else controls the release.
    if (!(error instanceof Refused) || error.hazard === "F53" || !(await isAheadOfServer(ctx))) throw error;
    await removeCopyContainer(ctx);
    // A pod that has started with that container in the meantime may already have the data on Raft.
    if (!(await isAheadOfServer(ctx))) throw error;
    const [outcome, ...advice] = await withdraw(ctx).catch((failure: unknown): Outcome => {
      const cause = failure instanceof Refused ? failure.why : (failure as Error).message;
      return [
        `DO NOT RESTART the server: it would stay down, because its config selects Raft and could not be restored (${cause})`,
        "If you cannot continue soon, roll back. That does not stop the server:",
        rollback("keep-writes"),
      ];
    });
    const remedy = [...remedyOf(error), ...advice];
    const facts: Facts<"stop"> = { ...error.observed, leavesGuard: true };
    throw new Refused(`${error.why}. ${outcome}`, error.hazard, remedy).withFacts(facts);
  }
}

type Outcome = readonly [sentence: string, ...advice: RemedyPart[]];

/** Returns true if the server config selects Raft, and the old server keeps running on file storage. */
async function isAheadOfServer(ctx: StepContext): Promise<boolean> {
  const now = await readServerState(ctx);
  return now.status0?.storageType === "file" && !isGoingDown(ctx, now) && (await rendersRaft(ctx));
}

async function withdraw(ctx: StepContext): Promise<Outcome> {
  const delivery = deliveryOf(ctx.input);
  if (delivery.userAppliesValues) {
    await delivery.pauseAutoSync?.(ctx);
    await restoreFileConfig(ctx);
    return [
      "The server's ConfigMap was set back to file storage, and the server keeps running",
      REVERT_VALUES,
    ];
  }
  await delivery.restoreValues(ctx, await readRelease(ctx.kube, ctx.input));
  await delivery.apply(ctx, async () =>
    (await rendersRaft(ctx)) ? "the server's ConfigMap still selects Raft" : undefined,
  );
  // The second call finds nothing to undo. It clears the stored removals, which would also hit values that the user adds.
  await delivery.restoreValues(ctx, await readRelease(ctx.kube, ctx.input));
  return ["The Helm values for Raft were taken back, and the server keeps running on file storage"];
}
