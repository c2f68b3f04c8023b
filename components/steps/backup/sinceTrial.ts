// Reads the present content in place of a trial migration, if the last trial still counts.
import { withoutRecentCreationTimes, withValues } from "../../openbao/inventory/baseline";
import { isSecret } from "../../openbao/inventory/inventory";
import { loadInventory, saveInventory } from "../../openbao/inventory/inventoryStore";
import type { Facts, StepContext } from "../../run/step";
import { readControl } from "../../server/trialRun";
import { takeInventoryFromPod } from "../inventorySteps";
import { warnOfRestart } from "./liveDifferences";
import { loadLiveInventory, planReading } from "./trialReading";

/**
 * Reads the secrets from the live server and adds their digests to the content inventory. This is needed when
 * the trial migration, which reads them from a copy, is skipped: otherwise only the names of the secrets
 * would be compared after the cutover. The inventory step has read them already if it expected that.
 */
export async function readSecrets(ctx: StepContext): Promise<void> {
  const { before, label } = await loadLiveInventory(ctx);
  if (before.entries.some((entry) => isSecret(entry) && entry.digests.length > 0)) return;
  const read = await takeInventoryFromPod(ctx, `${ctx.input.release}-0`, { before });
  await saveInventory(ctx.kube, ctx.input.namespace, label, withValues(before, read));
}

/** Like `readSecrets`, but reads a copy on file storage, and there only what may have changed since the last trial. */
export async function readSecretsFromControl(ctx: StepContext): Promise<Facts<"trial">> {
  const { kube, input } = ctx;
  const { before, label } = await loadLiveInventory(ctx);
  const { options, allowed } = await planReading(
    ctx,
    before,
    await loadInventory(kube, input.namespace, "backup"),
  );
  const { facts, found } = await readControl(ctx, options);
  const changedByRestart = await warnOfRestart(ctx, before, found, allowed);
  const values = withoutRecentCreationTimes(found, facts.frozenAt ?? 0);
  await saveInventory(kube, input.namespace, label, withValues(before, values));
  return { changedByRestart };
}
