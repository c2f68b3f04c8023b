// The trial of a rollback reads only a sample of a large store. This reads every secret from the real server after the
// outage instead. OpenBao's encryption detects any changed byte and any other name, so a secret that can be read has arrived.
import { partsOf, remedyOf, withRemedy } from "../../config/remedy.ts";
import type { Inventory } from "../../openbao/inventory/entries.ts";
import { isSecret } from "../../openbao/inventory/inventory.ts";
import { inventoryKey } from "../../openbao/inventory/inventoryStore.ts";
import { entryId } from "../../openbao/storageEntries/entryNames.ts";
import { readState } from "../../run/state/readState.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import type { ComparisonFields } from "../../run/stepInput.ts";
import { amount } from "../../text/text.ts";
import { acceptIds } from "../comparisonVerdict.ts";
import { takeInventoryFromPod } from "../inventorySteps.ts";
import { whereNamesAre, writeNames } from "../namesFile.ts";

/**
 * @param onRaft what the trial has read. A secret that was unreadable there already is no finding
 * @returns false if no trial of this rollback has left secrets out, or if the user has chosen to do without this proof
 * @throws Refused if a secret cannot be read (F23)
 */
export async function readEverySecret(
  ctx: StepContext<ComparisonFields>,
  onRaft: Inventory | undefined,
): Promise<boolean> {
  const { kube, input } = ctx;
  // A later trial, on the stopped store, has no secrets at all.
  const trials = (await readState(ctx)).afterMigration().step("rollback-trial").results;
  const sampled = trials.findLast(({ observed }) => observed.sampled === true);
  if (sampled === undefined) return false;
  const id = entryId(await inventoryKey(kube, input.namespace), `unread after ${sampled.time}`);
  if (input.accepted?.includes(id) === true) return false;
  const skip = ["To finish the rollback without reading every secret:", acceptIds(ctx, [id])];

  const now = await takeInventoryFromPod(ctx, `${input.release}-0`, { before: onRaft }).catch(
    (error: Error) => {
      throw withRemedy(error, [...remedyOf(error), ...partsOf(skip)]);
    },
  );
  const known = new Set(unreadableSecrets(onRaft));
  const unreadable = unreadableSecrets(now).filter((name) => !known.has(name));
  if (unreadable.length === 0) return true;
  writeNames(ctx, () => unreadable.map((name) => `cannot be read: ${JSON.stringify(name)}`));
  throw new Refused(
    `OpenBao is available, but cannot read ${amount(unreadable.length, "secret")}, or a version of each. The trial has read only a sample, so such a secret may have been damaged on Raft already. ` +
      "Raft's files are kept in .openbao-raft-migration/rolled-back/ on the volume. What the migration has paused stays paused until this step passes",
    "F23",
    [
      ...whereNamesAre(input),
      "Write those secrets again, and destroy their damaged versions.",
      ...skip,
    ],
  );
}

/** Returns the names of the KV secrets that were listed, but could not be read in each version. */
function unreadableSecrets(inventory: Inventory | undefined): string[] {
  return (inventory?.entries ?? [])
    .filter((entry) => isSecret(entry) && entry.digests.some((digest) => /^(\d+:)?u$/.test(digest)))
    .map(({ name }) => name);
}
