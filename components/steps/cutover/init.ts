// Step init initialises the new, empty Raft store, in a migration that starts empty instead of copying the
// data (migration method reseed).
// Before: openbao-0 runs on an empty Raft store. The old store is kept on the same volume.
// After: the store was initialised once, and the server is unsealed and active. The new keys are in the key
// Secret and in an immutable copy of it. The old keys are in an immutable Secret of their own.
import { updateClaim, readClaim } from "../../openbao/initClaim.ts";
import { initOnce } from "../../openbao/initOnce.ts";
import { NoKey } from "../../openbao/keys/keySecret.ts";
import {
  isWaiting,
  backUpKeySecret,
  prepareKeyWriter,
  emptyKeySecret,
} from "../../openbao/keys/keySecretWriter.ts";
import { lookUpToken, unexpected } from "../../openbao/openBaoStatus.ts";
import {
  resetNewStore,
  withInitRefusals,
  initPlace,
  isObservation,
  recheckStep,
  observeEmptyStore,
  startIfStopped,
  removeEmptyStoreRemedy,
} from "../../server/emptyStore.ts";
import { reseedBackupName } from "../../server/unseal/keyBackup.ts";
import { Refused, type Step, type StepContext, type Facts, type Observation } from "../../run/step.ts";
import { keyFacts } from "../../server/snapshotFile.ts";
import { unsealPod, WRONG_KEY } from "../../server/unseal/giveKey.ts";
import { waitForSealStatus, waitUntilActive } from "../../server/serverWaits.ts";
import { readServerState } from "../../server/serverState.ts";
import { SAVE_PRESENT_KEY } from "../../openbao/keys/keySource.ts";
import { resultOf } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    init: { file: "init"; facts: EmptyStore & ProvenKey & { keys: string; oldKeys: string } };
  }
}

export const init: Step<"init"> = {
  id: "init",
  reads: [],
  needsPause: true,

  async observe(ctx): Promise<Observation<"init">> {
    const done = await resultOf(ctx, "init");
    if (done !== undefined && (await readServerState(ctx)).isMigrated)
      return { state: "done", observed: done.observed };
    const store = await observeEmptyStore(ctx);
    if (isObservation(store)) return store;
    const { status } = store;
    return { state: "todo", observed: { initialized: status.initialized } };
  },

  async act(ctx) {
    await startIfStopped(ctx, init);
    // Check again that nobody else has initialised the server. A Job that did so would also have overwritten
    // the key Secret, so the stored keys would unseal that Job's store and it would pass as ours (F57).
    await recheckStep(ctx, init);
    const pod = `${ctx.input.release}-0`;
    let status = await waitForSealStatus(ctx, pod);
    if (status.initialized && !(await storedKeysWork(ctx, status.sealed))) {
      if (!(await isFromLostInit(ctx))) throw await keysLostRefusal(ctx);
      await resetNewStore(ctx);
      status = await waitForSealStatus(ctx, pod);
    }
    if (!status.initialized) {
      const store = await withInitRefusals(ctx, () => emptyAndTestKeySecret(ctx));
      await withInitRefusals(ctx, () => initOnce(initPlace(ctx), store));
    }
    if ((await waitForSealStatus(ctx, pod)).sealed) await unsealPod(ctx, pod);
  },

  async verify(ctx): Promise<Facts<"init">> {
    const bao = ctx.bao(`${ctx.input.release}-0`);
    await waitUntilActive(ctx, `${ctx.input.release}-0`);
    const [rootToken, { unsealKey }] = await Promise.all([ctx.token(), ctx.keys()]);
    const reply = await lookUpToken(bao, { token: rootToken });
    if (reply.status !== 200)
      throw new Refused(`the new store does not accept the stored root token (HTTP ${reply.status})`, "F27");
    // Copy the new keys. A deployment tool that has the old keys in Git may overwrite the key Secret, which
    // is their only copy so far.
    const copy = await backUpKeySecret(ctx.kube, ctx.input.namespace, ctx.input.keySecret);
    const claim = await readClaim(ctx.kube, ctx.input.namespace);
    if (claim !== undefined && claim.state !== "kept")
      await updateClaim(ctx.kube, ctx.input.namespace, claim, { state: "kept" });
    const { clusterId } = await waitForSealStatus(ctx, `${ctx.input.release}-0`);
    return {
      clusterId,
      keys: ctx.input.keySecret.name,
      keyCopy: copy?.name,
      oldKeys: await reseedBackupName(ctx),
      ...keyFacts(unsealKey, clusterId ?? ""),
    };
  },
};

/**
 * Returns true if an earlier run initialised the store but lost the reply with the keys. In that case no
 * reply was recorded, the key Secret is still waiting for the keys, and the store is still sealed, so it is
 * empty (F15).
 */
async function isFromLostInit(ctx: StepContext): Promise<boolean> {
  const { namespace, release, keySecret } = ctx.input;
  const [status, claim, waits] = await Promise.all([
    waitForSealStatus(ctx, `${release}-0`),
    readClaim(ctx.kube, namespace),
    isWaiting(ctx.kube, namespace, keySecret),
  ]);
  return status.sealed && claim?.state === "calling" && waits;
}

/**
 * Builds the refusal for an initialised store that the stored keys do not unseal. The program never
 * initialises such a store again, because it may contain data (F15).
 */
async function keysLostRefusal(ctx: StepContext): Promise<Refused> {
  const { release, namespace, keySecret } = ctx.input;
  const { name } = keySecret;
  const kept = (await readClaim(ctx.kube, namespace))?.state === "kept";
  const next = kept
    ? `${SAVE_PRESENT_KEY} Clients use the running store, so remove nothing. Its keys are in a Secret "${name}-kept-...". Put them back into "${name}".`
    : [
        `${SAVE_PRESENT_KEY} If there is a Secret "${name}-init-...", put its keys into "${name}". Otherwise find out who has them. Go on with the following only if nobody has them.`,
        ...removeEmptyStoreRemedy(ctx),
      ];
  return new Refused(
    `${release}-0 is initialised, but the keys in Secret "${name}" do not unseal it. Since this migration initialised the server, somebody has changed that Secret or initialised the server again`,
    "F26",
    next,
  );
}

async function emptyAndTestKeySecret(ctx: StepContext) {
  const { namespace, keySecret } = ctx.input;
  await emptyKeySecret(ctx.kube, namespace, keySecret, await reseedBackupName(ctx));
  return prepareKeyWriter(initPlace(ctx).recorder, namespace, keySecret);
}

/**
 * Returns true if the key Secret unseals the store and the store accepts its token. Returns false only if the
 * Secret has no key, or if the server itself rejects the key or the token. Any other failure is thrown,
 * because it must not lead anybody to remove a store whose key still exists (F15).
 */
async function storedKeysWork(ctx: StepContext, sealed: boolean): Promise<boolean> {
  const pod = `${ctx.input.release}-0`;
  const bao = ctx.bao(pod);
  try {
    const rootToken = await ctx.token();
    if (sealed) await unsealPod(ctx, pod);
    await waitUntilActive(ctx, pod);
    const reply = await lookUpToken(bao, { token: rootToken });
    if (reply.status === 200 || reply.status === 403) return reply.status === 200;
    throw unexpected(bao, "the stored token", reply);
  } catch (error) {
    if (!(error instanceof NoKey) && !(error instanceof Refused && error.hazard === WRONG_KEY)) throw error;
    ctx.log(error.message);
    return false;
  }
}
