// Step rollback-key tests the old unseal key before the rollback stops the server.
// Before: the store that this migration initialised may be in use. The keys of the old store are in a copy of
// the key Secret.
// After: those keys are known to decrypt the keyring of the old store. No earlier step has tested that,
// and the rollback cannot be cancelled once the Raft files are set aside.
import { NoKey, readUnsealKey, type UnsealKey } from "../../openbao/keys/keySecret.ts";
import { proveKey } from "../../openbao/keys/proveKey.ts";
import { readSealedEntries } from "../../server/unseal/provenKey.ts";
import { setAsideKeyBackup } from "../../server/unseal/keyBackup.ts";
import {
  verifiedByAct,
  Refused,
  type Facts,
  type Step,
  type StepContext,
  type Observation,
} from "../../run/step.ts";
import { readServerState } from "../../server/serverState.ts";
import { runsOnOldStore } from "./runsOnOldStore.ts";
import { setConfig } from "../../config/commands.ts";
import { SAVE_PRESENT_KEY } from "../../openbao/keys/keySource.ts";
import { resultOf } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "rollback-key": { file: "rollbackKey"; facts: OnNode & { keys: string; terms: number } };
  }
}

export const rollbackKey: Step<"rollback-key", [], Facts<"rollback-key">> = {
  id: "rollback-key",
  reads: [],

  async observe(ctx): Promise<Observation<"rollback-key">> {
    const current = await readServerState(ctx);
    if (await runsOnOldStore(ctx, current))
      return { state: "done", observed: { note: "it runs on the old storage" } };
    if ((await resultOf(ctx, "rollback-swap")) !== undefined)
      return { state: "done", observed: { note: "Raft's files are set aside already" } };
    return { state: "todo", observed: { node: current.pod0?.spec?.nodeName } };
  },

  async act(ctx): Promise<Facts<"rollback-key">> {
    const { keySecret } = ctx.input;
    const { pod0 } = await readServerState(ctx);
    const { entries } = await readSealedEntries(ctx, pod0?.spec?.nodeName);
    const name = (await setAsideKeyBackup(ctx)) ?? keySecret.name;
    const proof = proveKey([(await readKeysFrom(ctx, name)).unsealKey], entries);
    if (!proof.proven)
      throw missingKey(`the unseal key in Secret "${name}" does not unseal the old store: ${proof.why}`);
    return { keys: name, terms: proof.terms };
  },

  verify: verifiedByAct,
};

/**
 * Reads the unseal key from the Secret `name`.
 * @throws Refused if the Secret does not exist or contains no key
 */
async function readKeysFrom({ kube, input }: StepContext, name: string): Promise<UnsealKey> {
  try {
    return await readUnsealKey(kube, input.namespace, { ...input.keySecret, name });
  } catch (error) {
    if (error instanceof NoKey) throw missingKey(error.message);
    throw error;
  }
}

function missingKey(why: string): Refused {
  return new Refused(`there is no key for the old store: ${why}. Nothing was stopped`, "F24", [
    `${SAVE_PRESENT_KEY} Then put the keys of the old store into that Secret. Or, to stay on Raft, cancel the rollback:`,
    setConfig({ rollback: "false" }),
  ]);
}
