// Steps reseed-check-backup and reseed-check make sure that migration method reseed, which starts with an empty
// store, loses no content by accident.
// Before: an inventory of the old server's content is stored.
// After: for each entry of the inventory, the config either names a Job that recreates it or discards it.
// Each named Job has a suspended copy, reseed-of-NAME, because Kubernetes may delete the original after its
// TTL.
import { contentOf, coverage } from "../../openbao/inventory/coverage.ts";
import { loadInventory } from "../../openbao/inventory/inventoryStore.ts";
import { keepTemplates } from "./reseedTemplates.ts";
import { verifiedByAct, Refused, type Facts, type Step, type Observation } from "../../run/step.ts";
import { readServerState } from "../../server/serverState.ts";
import { resultOf } from "../../run/state/readState.ts";

type ReseedCheckFacts = { rebuilt: number; discarded: number; uncovered: number };

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "reseed-check-backup": { file: "reseedCheck"; facts: ReseedCheckFacts };
    "reseed-check": { file: "reseedCheck"; facts: ReseedCheckFacts };
  }
}

const READS = ["reseed"] as const;

export const reseedCheck: Step<"reseed-check", typeof READS, Facts<"reseed-check">> = {
  id: "reseed-check",
  reads: READS,

  async observe(ctx): Promise<Observation<"reseed-check">> {
    const done = await resultOf(ctx, ctx.input.step);
    // Until the server is stopped, the check is repeated on every run, because the paths in the config may
    // have changed.
    const { isMigrated, pod0 } = await readServerState(ctx);
    const isStopped = pod0 === undefined || (await resultOf(ctx, "set-aside")) !== undefined;
    if (done !== undefined && (isMigrated || isStopped)) return { state: "done", observed: done.observed };
    if (isMigrated) return { state: "done", observed: { note: "the new store is in use already" } };
    return { state: "todo", observed: {} };
  },

  async act(ctx): Promise<Facts<"reseed-check">> {
    await keepTemplates(ctx);
    const label = ctx.input.step === "reseed-check-backup" ? "backup" : "cutover";
    const inventory = await loadInventory(ctx, label);
    if (inventory === undefined) throw new Refused(`no inventory "${label}" is stored`, "F74");
    const { jobs = [], discard = [] } = ctx.input.reseed ?? {};
    const covered = coverage(
      contentOf(inventory),
      jobs.flatMap((job) => job.rebuilds),
      discard,
    );
    if (covered.uncovered.length > 0) {
      // The message shows mount paths, because the user has to put them into the config. It never shows the
      // name of an entry.
      const shown = covered.uncovered.slice(0, 12).map((one) => `${one.mount} (${one.kind}, ${one.entries})`);
      const more = covered.uncovered.length > 12 ? ` and ${covered.uncovered.length - 12} more` : "";
      throw new Refused(
        `migration method reseed would lose content that no Job creates again: ${shown.join(", ")}${more}. If a Job creates it, name the paths under "rebuilds" of that Job. If you can do without it, name the paths in openbao-migration:reseed.discard`,
        "I48",
      );
    }
    return { rebuilt: covered.rebuilt, discarded: covered.discarded, uncovered: 0 };
  },

  verify: verifiedByAct,
};
