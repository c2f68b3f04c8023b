// Decides what a test server's copy of the running server contains, how it is read, and what it is compared with.
import { pulumi as pulumiCommand } from "../../config/commands.ts";
import { NOT_ON_COPIES } from "../../openbao/inventory/compareCopies.ts";
import type { CompareOptions } from "../../openbao/inventory/compareInventory.ts";
import type { Inventory } from "../../openbao/inventory/entries.ts";
import { isSecret, takeInventory } from "../../openbao/inventory/inventory.ts";
import { inventoryKey, loadInventory } from "../../openbao/inventory/inventoryStore.ts";
import { windowFor } from "../../openbao/inventory/readWindow.ts";
import { isLargeStore, sampleOf } from "../../openbao/inventory/sample.ts";
import { mountsOfCopy } from "../../openbao/passiveEngines.ts";
import { mountsToUnload } from "../../openbao/storageEntries/cleanNames.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { readServerState } from "../../server/serverState.ts";
import type { TrialOptions } from "../../server/trialRun.ts";
import { EntryProver } from "./entryProof.ts";
import type { ComparisonFields } from "../../run/stepInput.ts";

interface Reading {
  readonly options: Pick<TrialOptions<Inventory>, "quiet" | "node" | "read" | "open" | "unloaded">;
  /** Has the result once the test servers have run. */
  readonly prover: EntryProver;
  /** True if only a sample of the secrets is read. */
  readonly sampled: boolean;
  /** The differences between a copy and the live server that are no fault. */
  readonly allowed: CompareOptions;
  /** The mounts whose data a copy lacks. */
  readonly omitted: readonly string[];
}

/** Decides what a copy of the running server contains, and how it is read. */
export async function planReading(
  ctx: StepContext<ComparisonFields>,
  before: Inventory,
  versionsFrom?: Inventory,
): Promise<Reading> {
  const { kube, input } = ctx;
  const [token, hmacKey, { pod0 }] = await Promise.all([
    ctx.token(),
    inventoryKey(kube, input.namespace),
    readServerState(ctx),
  ]);
  const mounts = await mountsOfCopy(ctx.bao(`${input.release}-0`), token);
  const prover = new EntryProver(ctx, mounts.all);
  const sample = chooseSample(ctx, before);
  return {
    prover,
    sampled: sample !== undefined,
    options: {
      quiet: mounts.quiet,
      unloaded: mountsToUnload(mounts.all),
      open: prover.open,
      node: pod0?.spec?.nodeName,
      read: async (bao) =>
        takeInventory(bao, token, {
          hmacKey,
          before,
          versionsFrom,
          sample,
          window: await windowFor(kube, input.namespace, bao.where),
        }),
    },
    allowed: { volatile: [...input.volatile, ...mounts.asleep, ...NOT_ON_COPIES], accepted: input.accepted },
    omitted: mounts.described,
  };
}

/** Returns the names of the secrets whose values are compared, or undefined if all are. */
export function chooseSample({ input }: StepContext<"strict">, listing: Inventory): Set<string> | undefined {
  return input.strict !== true && isLargeStore(listing)
    ? sampleOf(listing.entries.filter(isSecret))
    : undefined;
}

export function inventoryLabel(step: string): string {
  return step === "trial-cutover" ? "cutover" : "backup";
}

/**
 * Loads the content inventory that the preceding inventory step took of the live server.
 * @throws Refused if the inventory no longer exists
 */
export async function loadLiveInventory(ctx: StepContext): Promise<{ before: Inventory; label: string }> {
  const { input } = ctx;
  const label = inventoryLabel(input.step);
  const before = await loadInventory(ctx, label);
  if (before !== undefined) return { before, label };
  throw new Refused(
    `the inventory of the server's content ("${label}") is gone from namespace "${input.namespace}"`,
    "F74",
    [
      "Stage backup has to be repeated. Clear Pulumi's state, which leaves OpenBao as it is:",
      pulumiCommand("destroy"),
    ],
  );
}
