// Step restore initialises the empty Raft store with temporary keys, and restores a Raft snapshot over it.
// Before: openbao-0 runs on an empty Raft store. Either the snapshot is on this machine and the stored key
// decrypts it, or the old store is kept in another folder of the volume, so that the snapshot can be taken
// again.
// After: openbao-0 has the snapshot's content, is unsealed with the key from the key Secret, and is active.
// The key Secret was only read. The temporary keys existed only in the memory of the step's process, and are
// no longer valid (H1).
import { existsSync } from "node:fs";
import { CLAIM_NAME, updateClaim, readClaim, type InitClaim } from "../../openbao/initClaim.ts";
import { initOnce } from "../../openbao/initOnce.ts";
import { findKeySecret, resourceVersionOf } from "../../openbao/keys/keySecret.ts";
import { sealStatusIfUp, unseal as giveKey } from "../../openbao/openBaoStatus.ts";
import { forceSnapshot } from "../../openbao/snapshot/snapshotTransfer.ts";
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
import { keysChangedRefusal, withStoredKey } from "../../server/unseal/keyBackup.ts";
import { provenKey } from "../../server/unseal/provenKey.ts";
import { Refused, type Step, type StepContext, type Facts, type Observation } from "../../run/step.ts";
import { verifySnapshotAndKey } from "../../server/snapshotFile.ts";
import { unsealPod, WRONG_KEY } from "../../server/unseal/giveKey.ts";
import { waitForSealStatus, waitUntilActive } from "../../server/serverWaits.ts";
import { readServerState } from "../../server/serverState.ts";
import { untilServer } from "../../server/crashLog.ts";
import { snapshotAgain } from "./finalSnapshot.ts";
import { kubectl, setConfig } from "../../config/commands.ts";
import { adviseOnTimeout } from "../../run/until.ts";
import type { Remedy } from "../../config/remedy.ts";
import type { Credential } from "../../openbao/keys/concealed.ts";
import { throwIfStopped } from "../../access/underLease.ts";
import { stopServer } from "../../server/podControl.ts";
import { configMapName } from "../../chart/objects.ts";
import { resultOf, readState } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    restore: {
      file: "restore";
      facts: EmptyStore & { claim: string; sending: string; file: string; sha256: string };
    };
  }
}

/** How long to wait for the restore to take effect after the restore request failed or got no answer. */
const AFTER_FAILURE_SECONDS = 30;
/**
 * If the restore request fails after this time, the likely reason is the listener's default timeout of 30 s.
 */
const READ_TIMEOUT_MS = 29_000;

const READS = ["snapshot"] as const;

export const restore: Step<"restore", typeof READS> = {
  id: "restore",
  reads: READS,
  needsPause: true,

  async observe(ctx): Promise<Observation<"restore">> {
    const done = await resultOf(ctx, "restore");
    if (done !== undefined && (await readServerState(ctx)).isMigrated)
      return { state: "done", observed: done.observed };
    const store = await observeEmptyStore(ctx);
    if (isObservation(store)) return store;
    const { status, claim } = store;
    // This program unseals only after it has recorded the reply to its own init request. No reply is
    // recorded, so somebody else has unsealed the server.
    if (status.initialized && !status.sealed && claim?.state === "calling") {
      return {
        state: "refuse",
        hazard: "F57",
        why: `${ctx.input.release}-0 is initialised and unsealed as cluster ${status.clusterId}, but not by this program. Find out who did it before you remove anything`,
      };
    }
    return { state: "todo", observed: { initialized: status.initialized, claim: claim?.state ?? "none" } };
  },

  async act(ctx) {
    await startIfStopped(ctx, restore);
    const noted = await snapshotToRestore(ctx);
    // The snapshot file may have been lost with the machine of an earlier run. In that case the key is
    // checked against the journal instead of the file.
    const isGone = ctx.input.method.finalSnapshot && !existsSync(noted.file);
    if (isGone) await provenKey(ctx);
    else await withStoredKey(ctx, () => verifySnapshotAndKey(ctx, noted.file, noted.sha256));
    // Verifying a large snapshot takes minutes, so check again that nobody else has initialised the server in
    // the meantime (F57).
    await recheckStep(ctx, restore);
    if (await unsealsWithStoredKey(ctx)) return refuseOtherSnapshot(ctx, noted);
    const bao = ctx.bao(pod0(ctx));
    if ((await waitForSealStatus(ctx, pod0(ctx))).initialized) await resetNewStore(ctx);
    if (isGone) await retakeSnapshot(ctx);
    const { file, sha256 } = await snapshotToRestore(ctx);
    const before = await keySecretVersion(ctx);
    const temporary = await withInitRefusals(ctx, () => initOnce(initPlace(ctx)));
    await giveKey(bao, temporary.keys.unsealKey);
    await waitUntilActive(ctx, pod0(ctx));
    const { clusterId } = await waitForSealStatus(ctx, pod0(ctx));
    await updateClaim(ctx.kube, ctx.input.namespace, temporary.claim, {
      state: "initialised",
      ...(clusterId !== undefined && { clusterId }),
    });
    await assertSecretUnchanged(ctx, before);
    const observed: Facts<"restore"> = { sending: file, sha256 };
    await ctx.journal.append({ step: ctx.input.step, beat: "act", observed });
    ctx.log(`restoring ${file}`);
    await replaceStore(ctx, temporary.keys.rootToken, file, clusterId);
    if (!(await unsealsWithStoredKey(ctx))) {
      throw new Refused(
        "the stored key does not unseal the restored store, although it decrypts the snapshot. The old store and the snapshot are intact",
        "F29",
      );
    }
  },

  async verify(ctx): Promise<Facts<"restore">> {
    await waitUntilActive(ctx, pod0(ctx));
    const status = await waitForSealStatus(ctx, pod0(ctx));
    const claim = await readClaim(ctx.kube, ctx.input.namespace);
    // From here on clients write to this store, so mark it as "kept". No later run may treat it as empty and
    // remove it.
    if (claim !== undefined && claim.state !== "kept")
      await updateClaim(ctx.kube, ctx.input.namespace, claim, { state: "kept" });
    const { file, sha256 } = await snapshotToRestore(ctx);
    return { file, sha256, clusterId: status.clusterId };
  },
};

/**
 * Returns the path and digest of the snapshot to restore: the final snapshot of the stopped store, or the
 * file that the user provided.
 */
async function snapshotToRestore(ctx: StepContext): Promise<{ file: string; sha256: string }> {
  const step = ctx.input.method.finalSnapshot ? "final-snapshot" : "snapshot";
  const { file, sha256 } = (await resultOf(ctx, step))?.observed ?? {};
  if (typeof file !== "string" || typeof sha256 !== "string")
    throw new Refused(`the journal does not record a snapshot from step ${step}`, "F72");
  return { file, sha256 };
}

/**
 * Refuses if an earlier run has restored a different snapshot than the config names now. The stored key
 * unseals the store after any snapshot of the old server, so only the journal shows which one was restored.
 * The step does not restore again, because clients may already have written to the store.
 * @throws Refused (F85)
 */
async function refuseOtherSnapshot(ctx: StepContext, noted: { file: string; sha256: string }): Promise<void> {
  const acts = (await readState(ctx)).step("restore").starts;
  const sent = acts.findLast(({ observed }) => observed.sending !== undefined);
  const { sending, sha256 } = sent?.observed ?? {};
  if (sent === undefined || sha256 === noted.sha256) return;
  const named = `"${noted.file}" (digest ${noted.sha256.slice(0, 12)})`;
  throw new Refused(
    `${pod0(ctx)} serves the snapshot "${String(sending)}" (digest ${String(sha256).slice(0, 12)}), which an earlier run has restored, but the config now names ${named}`,
    "F85",
    [
      "To keep the restored snapshot, name it in the config:",
      setConfig({ "snapshot.file": String(sending) }),
      "To discard the restored data instead, with everything that clients have written since, delete the record of that restore:",
      kubectl(["delete", "configmap", CLAIM_NAME]),
      ...removeEmptyStoreRemedy(ctx),
    ],
  );
}

/**
 * Takes the snapshot of the old Raft store again, from the folder of the volume to which that store was
 * moved. The new server uses the same volume, so it is stopped in the meantime (F28).
 */
async function retakeSnapshot(ctx: StepContext<"snapshot">): Promise<void> {
  await stopServer(ctx);
  await snapshotAgain(ctx);
  await startIfStopped(ctx, restore);
}

/**
 * Sends the snapshot to OpenBao, and waits until the server's state shows the restore. The HTTP response
 * alone does not decide, because OpenBao 2.6.1 reports an error even though it has restored the snapshot
 * (I21).
 */
async function replaceStore(
  ctx: StepContext,
  token: Credential,
  file: string,
  temporaryCluster: string | undefined,
): Promise<void> {
  const bao = ctx.bao(pod0(ctx));
  const start = performance.now();
  let response: string;
  let answered = false;
  try {
    const status = await forceSnapshot(bao, token, file, ctx.input.copyTimeoutSeconds * 1000);
    answered = status >= 200 && status < 300;
    response = `HTTP ${status}`;
  } catch (error) {
    throwIfStopped(error);
    response = error instanceof Error ? error.message : String(error);
  }
  const wasTooSlow = !answered && performance.now() - start > READ_TIMEOUT_MS;
  const { podTimeoutSeconds } = ctx.input;
  const timeoutSeconds = answered ? podTimeoutSeconds : Math.min(AFTER_FAILURE_SECONDS, podTimeoutSeconds);
  await untilServer(
    ctx,
    pod0(ctx),
    `${pod0(ctx)} to be restored (snapshot-force: ${response})`,
    timeoutSeconds,
    async () => {
      const status = await sealStatusIfUp(bao);
      if (status === undefined) return { seen: "no answer" };
      if (status.sealed) return { value: true };
      const other = status.clusterId !== undefined && status.clusterId !== temporaryCluster;
      return other ? { value: true } : { seen: "unsealed, still the temporary cluster" };
    },
  ).catch(adviseOnTimeout(wasTooSlow ? raiseReadTimeout(ctx) : []));
}

/**
 * Returns the remedy for a restore request that timed out. It needs no restart by the user, because the next
 * run restarts the server.
 */
function raiseReadTimeout({ input: { release } }: StepContext): Remedy {
  return [
    `OpenBao ends each request after its listener's http_read_timeout, which is 30 s by default [F14]. Add http_read_timeout = "1h" to the listener:`,
    kubectl(["edit", "configmap", configMapName(release)]),
  ];
}

/**
 * Returns true if the store is the restored one, and unseals it with the stored key if necessary. Returns
 * false if the store is not initialised, is the temporary cluster, or rejects the key. Sending a wrong key is
 * harmless here, because the node is not a follower.
 * @throws KubeError with reason Timeout if the store stays sealed for another reason. A lost request does not
 * show that the key is wrong, and returning false could make the caller remove the restored store.
 */
async function unsealsWithStoredKey(ctx: StepContext): Promise<boolean> {
  const status = await waitForSealStatus(ctx, pod0(ctx));
  if (!status.initialized) return false;
  if (!status.sealed) return !isTemporary(await readClaim(ctx.kube, ctx.input.namespace), status.clusterId);
  try {
    await unsealPod(ctx, pod0(ctx));
    return true;
  } catch (error) {
    if (!(error instanceof Refused) || error.hazard !== WRONG_KEY) throw error;
    ctx.log(error.message);
    return false;
  }
}

/**
 * Returns true if `clusterId` is the temporary cluster that this step initialised. `claim`, the ConfigMap
 * that tracks the initialisation, records that cluster's id before a snapshot is restored over it.
 */
function isTemporary(claim: InitClaim | undefined, clusterId: string | undefined): boolean {
  if (claim === undefined || claim.state === "kept") return false;
  return claim.clusterId === undefined || claim.clusterId === clusterId;
}

/**
 * Refuses if the key Secret has changed. A Job of the user that found the server uninitialised may have
 * overwritten the stored keys with new ones (F26, I2).
 */
async function assertSecretUnchanged(ctx: StepContext, version: string | undefined): Promise<void> {
  const now = await keySecretVersion(ctx);
  if (now === version) return;
  throw await keysChangedRefusal(ctx);
}

async function keySecretVersion({ kube, input }: StepContext): Promise<string | undefined> {
  return resourceVersionOf(await findKeySecret(kube, input.namespace, input.keySecret.name));
}

function pod0(ctx: StepContext): string {
  return `${ctx.input.release}-0`;
}
