// Examines what clients have written since the last trial migration, if that trial still counts.
import { withoutRecentCreationTimes, withValues } from "../../openbao/inventory/baseline.ts";
import type { Inventory } from "../../openbao/inventory/entries.ts";
import { countUnreadable } from "../../openbao/inventory/inventory.ts";
import { loadInventory, saveInventory } from "../../openbao/inventory/inventoryStore.ts";
import type { Facts, StepContext } from "../../run/step.ts";
import { NOTE } from "../../run/stepEvents.ts";
import { readControl } from "../../server/trialRun.ts";
import { takeInventoryFromPod } from "../inventorySteps.ts";
import { explainForbidden } from "./entryProof.ts";
import { warnOfRestart } from "./liveDifferences.ts";
import { chooseSample, loadLiveInventory, planReading } from "./trialReading.ts";
import type { ComparisonFields } from "../../run/stepInput.ts";

/**
 * Looks for new entries that would not open on Raft, and adds the digests of the secrets to the inventory, which has only
 * their names so far.
 * @returns undefined if only a new trial can tell whether the new entries open
 * @throws Refused if an entry does not open
 */
export function examineSinceTrial(
  ctx: StepContext<ComparisonFields | "trial">,
  trial: Facts<"trial">,
): Promise<Facts<"trial"> | undefined> {
  // A control would cost the key holders an unseal round.
  return trial.opener === "people" ? examineLiveServer(ctx, trial) : examineControl(ctx);
}

/** An entry that would not open on Raft is listed by the running server, but cannot be read under the listed name. */
async function examineLiveServer(
  ctx: StepContext<"strict">,
  trial: Facts<"trial">,
): Promise<Facts<"trial"> | undefined> {
  if (trial.opened === undefined) return undefined;
  const { before, label } = await loadLiveInventory(ctx);
  const sample = chooseSample(ctx, before);
  if (sample !== undefined) for (const name of await newKv1Secrets(ctx, before)) sample.add(name);
  const read = withValues(
    before,
    await takeInventoryFromPod(ctx, `${ctx.input.release}-0`, { before, sample }),
  );
  if (countUnreadable(read) > (trial.unreadable ?? 0)) return undefined;
  await saveInventory(ctx, label, read);
  return { sampled: sample !== undefined };
}

/** Returns the secrets whose names may not open, and which the trial has not seen. KV v2 has no such names. */
async function newKv1Secrets(ctx: StepContext, { entries }: Inventory): Promise<string[]> {
  const tried = new Set((await loadInventory(ctx, "backup"))?.entries.map(({ id }) => id));
  return entries.filter(({ kind, id }) => kind === "kv1" && !tried.has(id)).map(({ name }) => name);
}

/** Opens the entries of a new copy on the old storage, and reads there the secrets that may have changed since the trial. */
async function examineControl(
  ctx: StepContext<ComparisonFields | "trial">,
): Promise<Facts<"trial"> | undefined> {
  const { before, label } = await loadLiveInventory(ctx);
  const { options, prover, sampled, allowed } = await planReading(
    ctx,
    before,
    await loadInventory(ctx, "backup"),
  );
  // The server that opens the entries of these mounts needs the mount tables of a migrated copy.
  if (options.unloaded?.length) return undefined;
  const { facts, found } = await readControl(ctx, options).catch(explainForbidden(ctx));
  const proof = await prover.conclude(NOTE);
  const changedByRestart = await warnOfRestart(ctx, before, found, allowed);
  const values = withoutRecentCreationTimes(found, facts.frozenAt ?? 0);
  await saveInventory(ctx, label, withValues(before, values));
  return { ...proof, sampled, changedByRestart };
}
