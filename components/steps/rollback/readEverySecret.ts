// The trial of a rollback reads only a sample of a large store. This reads every secret from the real server after the
// outage instead. OpenBao's encryption detects any changed byte and any other name, so a secret that can be read has arrived.
import { remedyOf, withRemedy } from "../../config/remedy.ts";
import { covers } from "../../openbao/inventory/coverage.ts";
import type { Inventory, InventoryEntry } from "../../openbao/inventory/entries.ts";
import { isSecret } from "../../openbao/inventory/inventory.ts";
import { inventoryKey } from "../../openbao/inventory/inventoryStore.ts";
import { entryId } from "../../openbao/storageEntries/entryNames.ts";
import { readState } from "../../run/state/readState.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import type { ComparisonFields } from "../../run/stepInput.ts";
import { amount } from "../../text/text.ts";
import { acceptIds, type VerdictOptions } from "../comparisonVerdict.ts";
import { takeInventoryFromPod } from "../inventorySteps.ts";
import { whereNamesAre, writeNames } from "../namesFile.ts";

/** The result of reading every secret after a rollback, which step rollback-compare reports with its own. */
interface Reading extends Pick<VerdictOptions, "hasReadAll" | "warnings" | "furtherNames"> {
  /** The ids of secrets that the trial only listed, and that the server no longer returns, even if it lists them. */
  readonly notFound?: ReadonlySet<string>;
}

/**
 * Reads nothing if no trial of this rollback has left secrets out, or if the user has chosen to do without this proof.
 * @param onRaft what the trial has read. The comparison judges the secrets whose values it has
 * @throws Refused if a secret cannot be read, and the user has not accepted that (F23)
 */
export async function readEverySecret(
  ctx: StepContext<ComparisonFields>,
  onRaft: Inventory | undefined,
): Promise<Reading> {
  const { kube, input } = ctx;
  // A later trial, on the stopped store, has no secrets at all.
  const trials = (await readState(ctx)).afterMigration().step("rollback-trial").results;
  const sampled = trials.findLast(({ observed }) => observed.sampled === true);
  if (sampled === undefined) return {};
  const hmacKey = await inventoryKey(kube, input.namespace);
  const skipId = entryId(hmacKey, `unread after ${sampled.time}`);
  const damageId = entryId(hmacKey, `unreadable after ${sampled.time}`);
  if (input.accepted?.includes(skipId) === true)
    return {
      warnings: ["warning: as you have chosen, the secrets outside the trial's sample were not read"],
    };

  const now = await readEveryFolder(ctx, onRaft).catch((error: Error) => {
    throw withRemedy(error, [
      ...remedyOf(error),
      "Only if this keeps failing, finish the rollback without the proof that every secret can be read:",
      acceptIds(ctx, [skipId]),
    ]);
  });
  const sample = new Set(onRaft?.entries.filter(({ digests }) => digests.length > 0).map(({ id }) => id));
  const outsideSample = (inventory: Inventory | undefined): InventoryEntry[] =>
    inventory?.entries.filter((entry) => isSecret(entry) && !sample.has(entry.id)) ?? [];
  const notFound = idsOf(outsideSample(onRaft)).difference(idsOf(now.entries));
  const unreadable = outsideSample(now).filter(({ digests }) =>
    digests.some((one) => /^(\d+:)?u$/.test(one)),
  );
  const names = unreadable
    .filter(({ name }) => !input.volatile.some((path) => covers(path, name)))
    .map(({ name }) => `cannot be read: ${JSON.stringify(name)}`);
  if (names.length === 0)
    return { notFound, hasReadAll: unreadable.length === 0 && (now.unlisted ?? []).length === 0 };
  const finding = `OpenBao cannot read ${amount(names.length, "secret")}, or a version of each`;
  if (input.accepted?.includes(damageId) === true)
    return {
      notFound,
      warnings: [`warning: ${finding}, which you have accepted [F23]`],
      furtherNames: names,
    };
  writeNames(ctx, () => names);
  throw new Refused(
    `the server is available, but ${finding}. The trial has read only a sample, so such a secret may have been damaged on Raft already. ` +
      "Raft's files are kept in .openbao-raft-migration/rolled-back/ on the volume. What the migration has paused stays paused until this step passes",
    "F23",
    [
      ...whereNamesAre(input),
      "Store those secrets again, under another name if OpenBao refuses the write. To finish the rollback with the damaged ones in place:",
      acceptIds(ctx, [damageId]),
    ],
  );
}

/**
 * @throws Error if a folder cannot be listed, unless it is volatile or the trial could not list it either. That the trial
 * has found no secret in it does not make it empty
 */
async function readEveryFolder(
  ctx: StepContext<ComparisonFields>,
  onRaft: Inventory | undefined,
): Promise<Inventory> {
  const now = await takeInventoryFromPod(ctx, `${ctx.input.release}-0`, { before: onRaft });
  const excused = [...ctx.input.volatile, ...(onRaft?.unlisted ?? [])];
  const unread = (now.unlisted ?? []).filter((folder) => !excused.some((path) => covers(path, folder)));
  if (unread.length > 0)
    throw new Error(
      `the server is available, but it has failed to list ${amount(unread.length, "folder")}, so not every secret was read`,
    );
  return now;
}

function idsOf(entries: readonly InventoryEntry[]): Set<string> {
  return new Set(entries.map(({ id }) => id));
}
