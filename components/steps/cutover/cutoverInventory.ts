// Step inventory-cutover takes the last inventory (a list of OpenBao's content, with digests) before the
// server is stopped.
// Before: step pause has paused the deployment tool and the CronJobs, and the old server is still available.
// After: an inventory of its content is stored under the label "cutover". The migrated store is later
// compared with it. No login of Kubernetes auth depends on the token of the pod that is about to be replaced.
import type { AffectedMounts } from "../../openbao/differences/differences.ts";
import { at } from "../../cluster/fields.ts";
import { serverContainer } from "../../cluster/serverContainer.ts";
import { docsPath } from "../../config/commands.ts";
import { Refused, type Step, type StepContext } from "../../run/step.ts";
import { REVIEWER_TOKEN_CHECK } from "../../run/stepInput.ts";
import {
  describePodTokens,
  fileSizes,
  mountsWithPodToken,
  removePodTokens,
} from "../../server/reviewerTokens.ts";
import { readServerState } from "../../server/serverState.ts";
import { inventoryStep, type InventoryStep } from "../inventorySteps.ts";
import { isFileStorage } from "../../sources/fileStorage/fileStorage.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "inventory-cutover": { file: "cutoverInventory"; facts: Inventory & { affected: AffectedMounts } };
  }
}

const READS = ["strict", "reviewerTokenWaived"] as const;
const COMMAND_TIMEOUT_MS = 30_000;

const inventory = inventoryStep("inventory-cutover", "cutover");

export const cutoverInventory: Step<InventoryStep, typeof READS> = {
  ...inventory,
  reads: READS,

  async verify(ctx) {
    const facts = await inventory.verify(ctx, undefined);
    const { method, reviewerTokenWaived } = ctx.input;
    const hasStoredToken = at(facts, "affected", "reviewer-token") !== undefined;
    if (hasStoredToken && reviewerTokenWaived !== true && !method.makesNewKeys) await refusePodTokens(ctx);
    return facts;
  },
};

/** Repeats the gate's check, because a preview may run out of time for the mounts, and a config may have changed since. */
async function refusePodTokens(ctx: StepContext): Promise<void> {
  const { namespace, release } = ctx.input;
  const { pod0, status0, statefulSet } = await readServerState(ctx);
  const pod = `${release}-0`;
  const container = { namespace, pod, container: serverContainer(pod0?.spec?.containers ?? [])?.name ?? "" };
  const store = isFileStorage(status0?.storageType)
    ? { sizes: fileSizes(ctx.kube), container, statefulSet, timeoutMs: COMMAND_TIMEOUT_MS }
    : undefined;
  const mounts = await mountsWithPodToken(ctx.bao(pod), await ctx.token(), store);
  if (mounts.length === 0) return;
  throw new Refused(
    `${describePodTokens(mounts)}. No application could then log in after the cutover. The server keeps running`,
    "I55",
    [
      ...removePodTokens(mounts, `${namespace}:${pod0?.spec?.serviceAccountName ?? release}`),
      `If you know that the token is long-lived, or belongs to another cluster, keep it and waive check ${REVIEWER_TOKEN_CHECK}: ${docsPath("config.md#waivers")}`,
    ],
  );
}
