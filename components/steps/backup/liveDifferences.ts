// Compares a copy of the trial migration with the live server, whose clients keep writing meanwhile.
import { amount } from "../../text/text.ts";
import { setConfig } from "../../config/commands.ts";
import { describeDifferences, differences, withoutIssuers } from "../../openbao/inventory/compareCopies.ts";
import {
  compareInventory,
  type CompareOptions,
  type Difference,
  shownId,
} from "../../openbao/inventory/compareInventory.ts";
import type { Inventory } from "../../openbao/inventory/entries.ts";
import { isSecret } from "../../openbao/inventory/inventory.ts";
import type { StepContext } from "../../run/step.ts";
import { takeInventoryFromPod } from "../inventorySteps.ts";
import { writeNames } from "../namesFile.ts";

/** The journal is one ConfigMap, so its entries have to be small. */
const MOST_RECORDED_IDS = 100;

const ASK_FOR_NAMES = [
  `To get up to ${MOST_RECORDED_IDS} of their names in a file, set this config key, and run this stage again:`,
  setConfig({ "inventory.namesFile": "names.txt" }),
];

/**
 * Returns true if the migrated copy lacks or has changed an item that the live server has left alone since it was listed.
 * That is only a suspicion, which the control has to decide. Without one, the key holders are spared an unseal round.
 */
export async function differsFromLiveServer(
  ctx: StepContext<"strict">,
  before: Inventory,
  migrated: Inventory,
  allowed: CompareOptions,
): Promise<boolean> {
  // The listing has only the names of secrets, so it cannot show whether such a secret was readable before.
  if (migrated.entries.some((entry) => isSecret(entry) && entry.digests.some((one) => /(^|:)u$/.test(one))))
    return true;
  return (await unexplainedDifferences(ctx, before, migrated, allowed)).length > 0;
}

/**
 * Warns of items that the control lacks or has changed, although it stays on the old storage. The live server may have
 * such an item only in its memory, and any restart would then lose it. That is no refusal, because the isolation of a
 * test server can change an item, too.
 * @returns the ids of the first such items
 */
export async function warnOfRestart(
  ctx: StepContext<"strict" | "namesFile">,
  before: Inventory,
  control: Inventory,
  allowed: CompareOptions,
): Promise<string[] | undefined> {
  // The listing has only the names of secrets, so it cannot show that a client has deleted one and created it again.
  const withoutSecrets = {
    ...before,
    entries: withoutIssuers(before).entries.filter((entry) => !isSecret(entry)),
  };
  const found = await unexplainedDifferences(ctx, withoutSecrets, control, allowed).catch((error: Error) => {
    // A warning is not worth another trial, for which key holders would have to unseal again.
    ctx.log(
      `It is not known what a restart changes, because the running server could not be read again: ${error.message}`,
    );
    return [];
  });
  if (found.length === 0) return undefined;
  ctx.log(
    `Any restart of the server may change ${amount(found.length, "item")}, and the cutover includes a restart. A copy that was started on the old storage differs from the running server (${describeDifferences(found)}).`,
    [
      "Save those items before the server stops, so that you can write them again.",
      ...(ctx.input.namesFile === undefined ? ASK_FOR_NAMES : []),
    ],
  );
  const ids = found.map(({ id }) => id);
  writeRestartNames(ctx, before, ids);
  return ids.slice(0, MOST_RECORDED_IDS);
}

export function writeRestartNames(
  ctx: StepContext<"namesFile">,
  { entries }: Inventory,
  ids: readonly string[],
): void {
  const wanted = new Set(ids);
  writeNames(ctx, () =>
    entries
      .filter((entry) => wanted.has(shownId(entry)))
      .map((entry) => `changed by a restart ${shownId(entry)}: ${entry.kind} ${JSON.stringify(entry.name)}`),
  );
}

/** Returns the listed items that differ on the copy, although the live server still has them as they were listed. */
async function unexplainedDifferences(
  ctx: StepContext<"strict">,
  before: Inventory,
  copy: Inventory,
  allowed: CompareOptions,
): Promise<Difference[]> {
  const suspects = differences(compareInventory(before, copy, allowed));
  if (suspects.length === 0) return [];
  const now = await takeInventoryFromPod(ctx, `${ctx.input.release}-0`, { before, namesOnly: true });
  const written = new Set(differences(compareInventory(before, now, allowed)).map(({ id }) => id));
  return suspects.filter(({ id }) => !written.has(id));
}
