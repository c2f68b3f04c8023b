// Step rollback-init undoes what initialising a new store did to the keys.
// Before: the store that this migration initialised has been moved out of the way, and no server is running.
// After: the key Secret contains the keys of the old store again, so the old server's unseal hook finds them.
// The keys that migration method reseed created for its new store are kept in a copy. A later migration may
// initialise a new store again.
import { updateClaim, readClaim } from "../../openbao/initClaim.ts";
import { isCopied, putCopyBack } from "../../openbao/keys/keySecretWriter.ts";
import { withInitRefusals } from "../../server/emptyStore.ts";
import { setAsideKeyBackup } from "../../server/unseal/keyBackup.ts";
import { Refused, type Step, type Facts, type Observation, runByHand } from "../../run/step.ts";
import { readServerState } from "../../server/serverState.ts";
import { docsPath } from "../../config/commands.ts";
import { resultOf } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "rollback-init": { file: "rollbackInit"; facts: { keyCopy: string; claim: string } };
  }
}

export const rollbackInit: Step<"rollback-init"> = {
  id: "rollback-init",
  reads: [],
  needsPause: true,

  async observe(ctx): Promise<Observation<"rollback-init">> {
    const { namespace, keySecret } = ctx.input;
    const [copy, claim] = await Promise.all([setAsideKeyBackup(ctx), readClaim(ctx.kube, namespace)]);
    const hasOldKeys = copy === undefined || (await isCopied(ctx.kube, namespace, keySecret, copy));
    const isFree = claim === undefined || claim.state === "not-made";
    if (hasOldKeys && isFree) return { state: "done", observed: { keyCopy: copy } };
    // While the new store may still be in use, its keys must stay in the key Secret, where its followers and
    // its unseal hook read them. A server on the old storage means that somebody has rolled back by hand.
    const { isOnOldStore } = await readServerState(ctx);
    if (!isOnOldStore && (await resultOf(ctx, "rollback-swap")) === undefined) {
      return {
        state: "refuse",
        hazard: "F72",
        why: "Raft's files are not set aside yet, and the Secret still has the keys that they need",
        remedy: runByHand("rollback-swap"),
      };
    }
    return { state: "todo", observed: { keyCopy: copy, claim: claim?.state } };
  },

  async act(ctx) {
    const { namespace, keySecret } = ctx.input;
    const copy = await setAsideKeyBackup(ctx);
    if (copy !== undefined && !(await isCopied(ctx.kube, namespace, keySecret, copy))) {
      await withInitRefusals(ctx, () => putCopyBack(ctx.kube, namespace, keySecret, copy));
    }
    const claim = await readClaim(ctx.kube, namespace);
    if (claim === undefined || claim.state === "not-made") return;
    await withInitRefusals(ctx, () => updateClaim(ctx.kube, namespace, claim, { state: "not-made" }));
  },

  async verify(ctx): Promise<Facts<"rollback-init">> {
    const { namespace, keySecret } = ctx.input;
    const copy = await setAsideKeyBackup(ctx);
    if (copy !== undefined && !(await isCopied(ctx.kube, namespace, keySecret, copy))) {
      throw new Refused(
        `Secret "${keySecret.name}" was changed after the old keys were put back. Suspend whatever changed it`,
        "F26",
      );
    }
    ctx.log(
      `Secret "${keySecret.name}" contains the old keys again. It is still excluded from reconciliation: see ${docsPath("data-paths.md#rolling-back")}`,
    );
    return { keyCopy: copy };
  },
};
