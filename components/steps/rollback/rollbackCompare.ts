// Step rollback-compare compares the content after a rollback with the stored inventories.
// Before: openbao-0 is available on the old storage.
// After: the journal records how much of the inventory "cutover" was found, and how much of the content on
// Raft is missing. Differences do not stop the rollback, because the old store was verified against its
// manifest, and no better store exists. In the mode keep-writes, the content is compared with what the trial
// of the rollback read from Raft, and the same differences stop the step as in the cutover. A secret outside that trial's
// sample must be readable. Without a valid
// token, the step waits for one. If the writes were discarded, a rejected token skips the comparison instead.
import { KubeError } from "../../cluster/kubeClient.ts";
import { differences, NOT_ON_COPIES, withoutIssuers } from "../../openbao/inventory/compareCopies.ts";
import { covers } from "../../openbao/inventory/coverage.ts";
import { listMounts } from "../../openbao/passiveEngines.ts";
import {
  compareInventory,
  differenceNames,
  shownId,
  TOKENS,
  type Difference,
} from "../../openbao/inventory/compareInventory.ts";
import type { Inventory } from "../../openbao/inventory/entries.ts";
import { TokenRefused } from "../../openbao/inventory/inventoryReader.ts";
import { loadInventory } from "../../openbao/inventory/inventoryStore.ts";
import { comparisonFacts, judgeLiveServer } from "../comparisonVerdict.ts";
import { takeInventoryFromPod } from "../inventorySteps.ts";
import { writeNames } from "../namesFile.ts";
import { concludeComparison } from "../../run/comparisonLine.ts";
import { verifiedByAct, type Facts, type Step, type StepContext, type Observation } from "../../run/step.ts";
import { amount } from "../../text/text.ts";
import { orWaitForToken } from "../waitForToken.ts";
import { readEverySecret } from "./readEverySecret.ts";
import type { ComparisonFields } from "../../run/stepInput.ts";
import { resultOf, readState } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "rollback-compare": {
      file: "rollbackCompare";
      facts: Comparison & {
        fileDataAsOf: string;
        /** The items that were created on Raft, got newer versions, or were otherwise changed or deleted there. */
        leftBehind: { entries: number; newerVersions: number; others?: number };
      };
    };
  }
}

const READS = ["volatile", "accepted", "strict", "namesFile", "rollbackMode"] as const;

export const rollbackCompare: Step<"rollback-compare", typeof READS, Facts<"rollback-compare">> = {
  id: "rollback-compare",
  reads: READS,

  async observe(ctx): Promise<Observation<"rollback-compare">> {
    const done = await resultOf(ctx, "rollback-compare");
    if (done !== undefined) return { state: "done", observed: done.observed };
    // A content inventory from an earlier migration attempt may still be stored. Only the journal shows
    // whether this attempt has taken its own.
    return (await resultOf(ctx, "inventory-cutover")) === undefined
      ? { state: "done", observed: { note: "no inventory was taken; the server had not been stopped" } }
      : { state: "todo", observed: {} };
  },

  async act(ctx): Promise<Facts<"rollback-compare">> {
    const { release, volatile, strict } = ctx.input;
    const kept = (await resultOf(ctx, "rollback-swap"))?.observed.kept;
    if (kept !== undefined) return orWaitForToken(ctx, () => compareKeptWrites(ctx));
    const before = await loadIfComplete(ctx, "cutover");
    if (before === undefined) return notCompared(ctx, 'the inventory "cutover" is no longer stored');
    const now = await orWaitForToken(ctx, () =>
      takeInventoryFromPod(ctx, `${release}-0`, { before }).catch((error: unknown) => {
        // The token is refused if it was created on Raft, because the old store does not contain it.
        if (error instanceof TokenRefused) return error.message;
        throw error;
      }),
    );
    if (typeof now === "string") return notCompared(ctx, now);
    if (now.keyId !== before.keyId) return notCompared(ctx, "the HMAC key of the stored inventory is gone");
    const counted = (await hasRaftInventory(ctx)) ? await loadIfComplete(ctx, "rollback") : undefined;
    const onRaft = counted?.keyId === now.keyId && counted.isLocked !== true ? counted : undefined;
    const options = { volatile, inUse: strict !== true && ctx.input.method.copiesEntries };
    const comparison = compareInventory(before, now, options);
    writeNames(ctx, () => [
      ...differenceNames(before, now, options),
      ...(onRaft ? differenceNames(onRaft, now, { volatile: [] }).map((name) => `on Raft, ${name}`) : []),
    ]);
    const { lastWrittenAt } = (await readState(ctx)).oldStore;
    if (ctx.input.rollbackMode === undefined)
      ctx.log(
        `the content is as of ${lastWrittenAt ?? "an unknown time"}; what clients have written to Raft since then is not included`,
      );
    const missing = comparison.lost.length + comparison.regressed.length;
    if (missing > 0) {
      ctx.log(
        `the store has ${amount(missing, "item")} of the inventory missing or older. Clients may have removed them before the stop. The journal has the counts [F23]`,
      );
    }
    const leftBehind = onRaft && countLeftBehind(before, onRaft, now);
    concludeComparison(ctx, comparisonFacts(comparison), { basis: "from before the cutover" });
    return { ...comparisonFacts(comparison), fileDataAsOf: lastWrittenAt, leftBehind };
  },

  verify: verifiedByAct,
};

/**
 * Counts the items whose writes on Raft are missing now. Clients have also used the old store, both before the stop and
 * since the rollback, so an item counts only if Raft differs in it from both inventories of the old store.
 */
function countLeftBehind(
  before: Inventory,
  onRaft: Inventory,
  now: Inventory,
): Facts<"rollback-compare">["leftBehind"] {
  const sinceStop = compareInventory(before, onRaft, { volatile: [] });
  const written = new Set([
    ...[...differences(sinceStop), ...sinceStop.newer, ...sinceStop.added].map(({ id }) => id),
    // Outside the sample of a large store, the values from before the stop are not known.
    ...before.entries.filter(({ digests }) => digests.length === 0).map(shownId),
  ]);
  const count = (found: readonly Difference[]) => found.filter(({ id }) => written.has(id)).length;
  const { lost, regressed, changed, newer, added } = compareInventory(onRaft, now, { volatile: [] });
  return {
    entries: count(lost),
    newerVersions: count(regressed),
    others: count([...changed, ...newer, ...added]),
  };
}

async function compareKeptWrites(ctx: StepContext<ComparisonFields>): Promise<Facts<"rollback-compare">> {
  const before = await loadIfComplete(ctx, "rollback");
  const { notFound, ...outsideSample } = await readEverySecret(ctx, before);
  if (before === undefined) return notCompared(ctx, 'the inventory "rollback" is no longer stored');
  const pod = `${ctx.input.release}-0`;
  const now = await takeInventoryFromPod(ctx, pod, { before, addedByName: true });
  const { withoutMounts } = (await resultOf(ctx, "rollback-trial"))?.observed ?? {};
  // The inventory was read from an isolated copy. What such a copy lacks was not compared, and must not count as added.
  const empty = (await listMounts(ctx.bao(pod), await ctx.token())).filter(({ type, isQuiet }) =>
    withoutMounts === true ? !/^(ns_)?(identity|system|token|cubbyhole)$/.test(type) : !isQuiet,
  );
  const leftOut = [...empty.map(({ path }) => path), ...NOT_ON_COPIES];
  const described = empty.map(({ path, type }) => `${path} (${type})`);
  const onCopy = new Set(before.entries.map(({ id }) => id));
  const entries = withoutIssuers(now).entries.filter(({ id, name }) =>
    onCopy.has(id) ? notFound?.has(id) !== true : !leftOut.some((path) => covers(path, name)),
  );
  const comparable = { ...now, entries, notCompared: [...now.notCompared, ...described] };
  return judgeLiveServer(ctx, before, comparable, {
    volatile: [...ctx.input.volatile, TOKENS],
    inUse: ctx.input.strict !== true,
    ...outsideSample,
    stillIntact:
      "Raft's files are kept in .openbao-raft-migration/rolled-back/ on the volume. What the migration has paused stays paused until this step passes",
  });
}

/**
 * Logs that nothing was compared, and returns that as a note for the journal. The rollback continues, because
 * it still has to resume the paused deployment tool and CronJobs.
 */
function notCompared(ctx: StepContext, why: string): Facts<"rollback-compare"> {
  const note = `not compared: ${why}`;
  ctx.log(note);
  return { note };
}

/**
 * Loads a stored content inventory. Returns undefined if it is missing, or if somebody has deleted a part of
 * it from the namespace.
 */
async function loadIfComplete(ctx: StepContext, label: string): Promise<Inventory | undefined> {
  try {
    return await loadInventory(ctx, label);
  } catch (error) {
    if (error instanceof KubeError && error.status === 404) return undefined;
    throw error;
  }
}

/**
 * Returns true if this rollback has taken a content inventory of Raft. If Raft did not answer at its start, a
 * stored inventory "rollback" is from an earlier rollback.
 */
async function hasRaftInventory({ journal }: StepContext): Promise<boolean> {
  const { afterMigration } = await readState({ journal });
  return typeof afterMigration().step("rollback-inventory").result?.observed.entries === "number";
}
