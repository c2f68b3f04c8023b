// The shared code of the steps that take an inventory of OpenBao's content, and of the steps that compare the live
// content with such an inventory.
import { readReleaseJournal } from "../run/state/releaseJournal.ts";
import type { StepId } from "../cluster/stepFacts.ts";
import { findAffectedMounts } from "../openbao/differences/affectedMounts.ts";
import { withUnlistedNames } from "../openbao/inventory/baseline.ts";
import { TOKENS } from "../openbao/inventory/compareInventory.ts";
import { takeInventory, type InventoryOptions } from "../openbao/inventory/inventory.ts";
import type { Inventory } from "../openbao/inventory/entries.ts";
import {
  inventoryKey,
  loadInventory,
  removeInventories,
  saveInventory,
} from "../openbao/inventory/inventoryStore.ts";
import type { Pacing } from "../openbao/inventory/pacedTasks.ts";
import { judgeLiveServer, mountsNotCompared, toleratesClients } from "./comparisonVerdict.ts";
import { makeFirstWrites } from "./firstWrites.ts";
import { askMounts, mountsNotWorking, requireWorkingLeader } from "./mountVerdict.ts";
import { explainingOutOfMemory } from "../server/outOfMemory.ts";
import {
  logProgress,
  verifiedByAct,
  Refused,
  type Facts,
  type Step,
  type StepContext,
  type Observation,
} from "../run/step.ts";
import { askLeader } from "../server/askLeader.ts";
import { waitForSealStatus } from "../server/serverWaits.ts";
import { readServerState, podNames } from "../server/serverState.ts";
import { notComparedSentence } from "../run/comparisonLine.ts";
import { windowFor } from "../openbao/inventory/readWindow.ts";
import { checkPostponedPeer } from "../server/firstPeer.ts";
import { orWaitForToken } from "./waitForToken.ts";
import { NOTE } from "../run/stepEvents.ts";
import { resultOf, readState } from "../run/state/readState.ts";
import { isSource } from "../sources/sourceKinds.ts";

const COMPARISON_READS = ["volatile", "accepted", "strict", "namesFile"] as const;

export type InventoryStep = Extract<StepId, `inventory-${string}`>;
type CompareStep = Extract<StepId, `compare-${string}`>;

/**
 * Creates a step that takes an inventory of OpenBao's content once, and stores it under `label`.
 * @param of "source" for the old server before the migration, "moved" for the new store after a snapshot or
 * the user's Jobs have filled it
 */
export function inventoryStep(
  id: InventoryStep,
  label: string,
  of: "source" | "moved" = "source",
): Step<InventoryStep, ["strict"]> {
  return {
    id,
    reads: ["strict"],

    async observe(ctx): Promise<Observation<InventoryStep>> {
      const done = await resultOf(ctx, id);
      if (done !== undefined) return { state: "done", observed: done.observed };
      const { isMigrated, status0 } = await readServerState(ctx);
      // The data is migrated already. A content inventory taken now would make later steps compare the new
      // store with itself.
      if (isMigrated && of === "source")
        return {
          state: "done",
          observed: { note: "the data is on Raft already; the inventory stays as it was" },
        };
      const wrongStorage = ctx.input.method.copiesEntries && !isSource(status0?.storageType);
      if (status0 === undefined || wrongStorage || status0.sealed || (of === "moved" && !isMigrated)) {
        const found =
          status0 === undefined ? "no answer" : `storage "${status0.storageType}", sealed ${status0.sealed}`;
        return {
          state: "refuse",
          hazard: "H2",
          why: `${ctx.input.release}-0: ${found}; expected an unsealed server${ctx.input.method.copiesEntries ? " on the old storage" : ""}`,
        };
      }
      return { state: "todo", observed: { clusterId: status0.clusterId, version: status0.version } };
    },

    async act(ctx): Promise<void> {
      // In a migration from the old storage, only names are listed here. The trial migration reads the secrets
      // from a copy of the store.
      const { method, release } = ctx.input;
      const namesOnly = method.copiesEntries && of === "source";
      const earlier =
        method.copiesEntries && label === "cutover" ? await loadInventory(ctx, "backup") : undefined;
      const take = async (): Promise<Inventory> => {
        if (label === method.comparedWith) await makeFirstWrites(ctx, `${release}-0`);
        return takeInventoryFromPod(ctx, `${release}-0`, { namesOnly, readsValuesLater: namesOnly });
      };
      const inventory = await (of === "moved" ? readAfterOutage(ctx, take) : take());
      const unread = notComparedSentence(mountsNotCompared(inventory.notCompared));
      if (unread !== undefined) ctx.log(unread);
      const record = label === method.comparedWith && {
        mountsNotWorking: mountsNotWorking(await askMounts(ctx, `${release}-0`)),
      };
      await saveInventory(ctx, label, {
        ...withUnlistedNames(inventory, earlier),
        ...record,
      });
    },

    async verify(ctx): Promise<Facts<InventoryStep>> {
      const stored = await loadInventory(ctx, label);
      if (stored === undefined) throw new Error(`the inventory "${label}" was not found after it was stored`);
      const pod = `${ctx.input.release}-0`;
      const { clusterId, version } = await waitForSealStatus(ctx, pod);
      const facts = { entries: stored.entries.length, clusterId, version };
      if (of === "moved") return facts;
      return { ...facts, affected: await findAffectedMounts(ctx.bao(pod), await ctx.token()) };
    },
  };
}

/**
 * A content inventory that step `inventory-LABEL` takes after the migration was made permanent (stage land).
 */
interface LaterInventory {
  readonly label: "harden";
  /** Paths that the program itself removes after this inventory is taken. They are not reported as lost. */
  readonly removed: readonly string[];
}

/**
 * Creates a step that compares the live content with a stored inventory. The step changes nothing in the
 * cluster but the journal.
 * @param at with "cutover", a strict comparison also refuses changes that only an administrator can make, because the
 * deployment tool and the CronJobs were suspended since the inventory
 * @param later the inventory to compare with, instead of the migration method's own
 */
export function compareStep(
  id: string,
  at: "cutover" | "later" = "later",
  later?: LaterInventory,
): Step<CompareStep, typeof COMPARISON_READS, Facts<CompareStep>> {
  return {
    id,
    reads: COMPARISON_READS,

    async observe(ctx): Promise<Observation<CompareStep>> {
      const done = await resultOf(ctx, id);
      const taken = later && (await resultOf(ctx, `inventory-${later.label}`));
      // If the stage was repeated, it has taken a newer inventory, and the comparison has to be repeated too.
      const isCompared = done !== undefined && (taken === undefined || taken.time < done.time);
      return isCompared ? { state: "done", observed: done.observed } : { state: "todo", observed: {} };
    },

    async act(ctx): Promise<Facts<CompareStep>> {
      const label = later?.label ?? ctx.input.method.comparedWith;
      const before = await loadInventory(ctx, label);
      if (before === undefined) {
        throw new Refused(
          `no inventory "${label}" is stored in namespace "${ctx.input.namespace}", so there is nothing to compare the content with`,
          "F74",
        );
      }
      const { statefulSet } = await readServerState(ctx);
      const pods = podNames(statefulSet);
      let mountWarnings: readonly string[] = [];
      const take = async (): Promise<Inventory> => {
        // The mounts come first, because the items of a dead mount would look lost.
        if (later === undefined) mountWarnings = (await requireWorkingLeader(ctx, pods)).warnings;
        return takeInventoryFromLeader(ctx, pods, before);
      };
      const after = await (at === "cutover" ? readAfterOutage(ctx, take) : take());
      // Every inventory but "cutover" was taken of the new store. It may list tokens that are about to
      // expire, such as the tokens in a snapshot or the tokens of the user's Jobs that filled the store.
      // A later stage may also run days after the cutover.
      const inUse = await toleratesClients(ctx);
      const mayRunOut = label === "cutover" && (at === "cutover" || !inUse) ? [] : [TOKENS];
      const volatile = [...ctx.input.volatile, ...mayRunOut, ...(later?.removed ?? [])];
      if (at === "cutover") ctx.log(unreadLine(ctx), [], NOTE);
      return judgeLiveServer(ctx, before, after, {
        warnings: mountWarnings,
        volatile,
        inUse,
        isSampled: label === "cutover" && (await resultOf(ctx, "trial-cutover"))?.observed.sampled === true,
        refusesChanges: at === "cutover",
        stillIntact: later === undefined ? "the old store is untouched" : "the key Secret is untouched",
      });
    },

    verify: verifiedByAct,
  };
}

/** Deletes the stored inventories and their HMAC key, unless the migration or stage harden still has to compare with one. */
export async function removeUnusedInventories({ journal, kube, input }: StepContext): Promise<void> {
  const { step, after } = await readState({ journal });
  const isHardening = after(step("compare-hardened").result).step("inventory-harden").isDone;
  if (!step("resume").isDone || isHardening) return;
  // The migration of another release stores its inventories under the same names.
  if ((await readReleaseJournal(kube, input)).other === undefined)
    await removeInventories(kube, input.namespace);
}

/** Takes the first inventory after the outage of the cutover, which may have ended without a token. */
function readAfterOutage(ctx: StepContext, take: () => Promise<Inventory>): Promise<Inventory> {
  return orWaitForToken(ctx, () => checkPostponedPeer(ctx).then(take));
}

/**
 * Takes a content inventory from the active node. If the leader changes in the meantime, the inventory is
 * taken again from the new leader.
 * @param before the inventory that the result will be compared with. Secrets that it lacks are only listed.
 */
export function takeInventoryFromLeader(
  ctx: StepContext<"strict">,
  pods: readonly string[],
  before?: Inventory,
): Promise<Inventory> {
  return askLeader(ctx, pods, (leader) =>
    takeInventoryFromPod(ctx, leader, before && { before, addedByName: true }),
  );
}

/** Takes a content inventory from one pod. Its digests use the HMAC key of this migration. */
export async function takeInventoryFromPod(
  ctx: StepContext<"strict">,
  pod: string,
  options: Pick<InventoryOptions, "before" | "seconds" | "namesOnly" | "addedByName" | "sample"> &
    Pick<Pacing, "readsValuesLater"> = {},
): Promise<Inventory> {
  const [key, rootToken, window] = await Promise.all([
    inventoryKey(ctx.kube, ctx.input.namespace),
    ctx.token(),
    windowFor(ctx.kube, ctx.input.namespace, pod),
  ]);
  let shown = 0;
  const progress = (done: number) => {
    if (done - shown < 1000) return;
    shown = done;
    logProgress(ctx, `${done} items read`);
  };
  const pacing: Pacing = {
    limitSeconds: ctx.input.copyTimeoutSeconds,
    readsValuesLater: options.readsValuesLater === true,
    samplesLargeStore: ctx.input.strict !== true,
    // An estimate is no reason to fail, so an inventory that cannot be loaded counts as absent.
    loadEarlier: async () => {
      const load = (label: string) => loadInventory(ctx, label).catch(() => undefined);
      return (await load(ctx.input.method.comparedWith)) ?? load("backup");
    },
    log: (message, isProgress) => (isProgress ? logProgress(ctx, message) : ctx.log(message)),
  };
  return explainingOutOfMemory(ctx, pod, () =>
    takeInventory(ctx.bao(pod), rootToken, { hmacKey: key, ...options, progress, pacing, window }),
  );
}

/**
 * Returns a log line that lists what the API cannot show, and names the other verification that covers it on
 * this migration method.
 */
function unreadLine({ input: { method } }: StepContext): string {
  const unread =
    "not compared through the API: passwords, AppRole secret ids, cubbyholes, and issued and revoked certificates";
  if (method.copiesEntries)
    return `${unread}. Step carry has verified the ciphertext of every storage entry, including these`;
  return method.finalSnapshot || method.fromSnapshotFile
    ? `${unread}. They are in the snapshot, whose checksums were verified`
    : unread;
}
