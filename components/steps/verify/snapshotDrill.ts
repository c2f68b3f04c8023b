// Before: the servers run on Raft, and one is active.
// After: a Raft snapshot is saved on this machine. An isolated test server has restored it and was unsealed
// with the user's seal. That server had all the content that the real server had both before and after the
// snapshot.
import { rename, rm } from "node:fs/promises";
import { hasPermission, SNAPSHOT, allowRemedy } from "../../openbao/hardenNeeds.ts";
import { serverContainer } from "../../cluster/serverContainer.ts";
import type { Inventory } from "../../openbao/inventory/entries.ts";
import { takeInventory } from "../../openbao/inventory/inventory.ts";
import { inventoryKey } from "../../openbao/inventory/inventoryStore.ts";
import { mountsOfCopy } from "../../openbao/passiveEngines.ts";
import { saveSnapshot } from "../../openbao/snapshot/snapshotTransfer.ts";
import {
  verifiedByAct,
  Refused,
  type Facts,
  type Step,
  type ContextOf,
  type StepContext,
} from "../../run/step.ts";
import { concludeComparison } from "../../run/comparisonLine.ts";
import { runDrill, type DrillOptions } from "../../server/drillRun.ts";
import { leaderAfterElection } from "../../server/leader.ts";
import { waitForSealStatus } from "../../server/serverWaits.ts";
import { podNames } from "../../server/serverState.ts";
import { toleratesClients } from "../comparisonVerdict.ts";
import { takeInventoryFromLeader } from "../inventorySteps.ts";
import { writeBackupFile, observeBackupFile } from "../localBackupFile.ts";
import { setConfig } from "../../config/commands.ts";
import { windowFor } from "../../openbao/inventory/readWindow.ts";
import { MESSAGE, NOTE } from "../../run/stepEvents.ts";
import { findPod, readStatefulSet } from "../../server/serverPods.ts";
import { compareCopy } from "./compareSnapshot.ts";
import { planImageTest } from "./imageTest.ts";
import { isSource } from "../../sources/sourceKinds.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "snapshot-drill": { file: "snapshotDrill"; facts: Drill };
  }
}

const READS = ["volatile", "accepted", "strict", "namesFile", "trial", "snapshotFile"] as const;
type Context = ContextOf<typeof READS>;

export const snapshotDrill: Step<"snapshot-drill", typeof READS, Facts<"snapshot-drill">> = {
  id: "snapshot-drill",
  reads: READS,
  observe: (ctx) => observeBackupFile(ctx, "snapshot-drill", ctx.input.snapshotFile),
  act: (ctx) => saveVerifiedSnapshot(ctx),
  verify: verifiedByAct,
};

/**
 * Saves a snapshot to the file that the input names, and verifies it with a test restore. If that fails, the
 * snapshot is kept under its temporary (draft) name.
 * @param image the container image for the test restore, instead of the server's image
 */
export async function saveVerifiedSnapshot(ctx: Context, image?: string): Promise<Facts<"snapshot-drill">> {
  const facts = await writeBackupFile(ctx, ctx.input.snapshotFile, async (draft) => {
    const { kube, input } = ctx;
    const pods = podNames(await readStatefulSet(ctx));
    const token = await ctx.token();
    if (!(await hasPermission(ctx.bao(await raftLeader(ctx, pods)), token, SNAPSHOT)))
      throw new Refused("the token has expired, or lacks the permission to take a snapshot", "F27", [
        "If it has expired, use a valid token.",
        ...allowRemedy(SNAPSHOT),
      ]);
    const before = await takeInventoryFromLeader(ctx, pods);
    const leader = await raftLeader(ctx, pods);
    const { quiet, asleep } = await mountsOfCopy(ctx.bao(leader), token);
    // The draft file of an earlier run may be the only snapshot, so it is replaced only when the new one is
    // complete.
    const fresh = `${draft}.new`;
    await rm(fresh, { force: true });
    const { sha256, bytes, index } = await saveSnapshot(
      ctx.bao(leader),
      token,
      fresh,
      input.copyTimeoutSeconds * 1000,
    );
    await rename(fresh, draft);
    ctx.log(`the snapshot is in "${draft}" until an isolated test server has restored it`, [], NOTE);
    const hmacKey = await inventoryKey(kube, input.namespace);
    const drill = (options: Pick<DrillOptions<Inventory>, "image" | "imageTest">) =>
      runDrill(ctx, {
        ...options,
        snapshotFile: draft,
        leader,
        includedMounts: quiet,
        async read(bao) {
          const window = await windowFor(kube, input.namespace, bao.where);
          return takeInventory(bao, token, { hmacKey, window, before, addedByName: true });
        },
      });
    const control = async (): Promise<Inventory> => {
      ctx.log(
        "The new image misses an item. A further test server restores the same snapshot with the present image.",
      );
      return drill({ image: await imageOf(ctx, leader) });
    };
    const copy = await drill(
      image === undefined ? {} : { image, imageTest: await planImageTest(ctx, leader) },
    );
    const after = () => takeInventoryFromLeader(ctx, pods, before);
    const counts = await compareCopy(
      ctx,
      { before, copy, after, asleep, control: image === undefined ? undefined : control },
      { volatile: input.volatile, accepted: input.accepted, inUse: await toleratesClients(ctx) },
    );
    return { sha256, bytes, index, ...counts, ...(image !== undefined && { image }) };
  });
  ctx.log(
    `"${facts.file}" is verified: it was restored and unsealed with your seal, and ${facts.equal} items are equal`,
    [],
    facts.notCompared === 0 ? NOTE : MESSAGE,
  );
  concludeComparison(ctx, facts, { basis: "in the snapshot" });
  return facts;
}

/** The StatefulSet may have the new image already. */
async function imageOf(ctx: StepContext, pod: string): Promise<string> {
  const image = serverContainer((await findPod(ctx, pod))?.spec?.containers)?.image;
  if (image === undefined) throw new Error(`${pod} was deleted during the test`);
  return image;
}

/**
 * Returns the pod of the active Raft node.
 * @throws Refused if there is none, or if the server runs on the old storage
 */
async function raftLeader(ctx: StepContext, pods: readonly string[]): Promise<string> {
  const [only] = pods;
  if (only !== undefined && pods.length === 1 && isSource((await waitForSealStatus(ctx, only)).storageType)) {
    throw new Refused(`${only} is on the old storage, which has no snapshots`, "H2", [
      "Stage backup can save the old store into a file instead:",
      setConfig({ "backup.file": "openbao-backup.tar.gz" }),
    ]);
  }
  const leader = await leaderAfterElection(ctx, pods);
  if (leader !== undefined) return leader;
  throw new Refused(
    "no server is active, and only the active server can take a snapshot. Unseal the servers",
    "F43",
  );
}
