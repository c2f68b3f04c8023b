// Steps key-proof and key-proof-cutover test the unseal key before the server is stopped.
// Before: the old store is on the volume of openbao-0. The server may be running, and is not touched.
// After: the journal records that the unseal key in the key Secret decrypts this store's keyring, and names
// an immutable copy of that Secret. The keyring is decrypted in the memory of the step's process. With key
// holders or auto-unseal, the journal records the unseal method instead, and the trial migration tests the
// unsealing. A key from the key file is tested in the same way, but is not copied. Every storage entry has
// been read, and none is damaged.
import { shareNames, type UnsealKey } from "../../openbao/keys/keySecret.ts";
import { unsealMethodOf } from "../../openbao/keys/unsealMethod.ts";
import { keyFingerprint, proveKey, storeDigest, type SealedEntries } from "../../openbao/keys/proveKey.ts";
import { hasProvenKey, readSealedEntries } from "../../server/unseal/provenKey.ts";
import { backUpTestedKeys } from "../../server/unseal/keyBackup.ts";
import {
  verifiedByAct,
  Refused,
  type Facts,
  type Step,
  type StepContext,
  type Observation,
} from "../../run/step.ts";
import { readServerState } from "../../server/serverState.ts";
import type { IssuerFiles, OnNode, ProvenKey, TestedStore } from "../../cluster/stepFacts.ts";
import { keyPlace, addRightKey } from "../../openbao/keys/keySource.ts";
import { factsWhileDown } from "../../server/stoppedServer.ts";
import { resultOf } from "../../run/state/readState.ts";
import { refuseOtherStore } from "../../server/liveSource.ts";
import { refuseUnsaltedMounts } from "../../server/leaderMemory.ts";

interface KeyProofFacts extends IssuerFiles, OnNode, ProvenKey, TestedStore {
  largest: number;
  seal: string;
  terms: number;
  secretVersion: string;
}

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "key-proof": { file: "keyProof"; facts: KeyProofFacts };
    "key-proof-cutover": { file: "keyProof"; facts: KeyProofFacts };
  }
}

export const keyProof: Step<"key-proof", [], Facts<"key-proof">> = {
  id: "key-proof",
  reads: [],

  async observe(ctx): Promise<Observation<"key-proof">> {
    const current = await readServerState(ctx);
    if (current.isMigrated) return { state: "done", observed: { note: "the data is on Raft already" } };
    const canTest = current.isOnOldStore && current.statefulSet.spec?.replicas !== 0;
    const before = canTest ? undefined : await factsWhileDown(ctx, ctx.input.step, current);
    if (before !== undefined) return { state: "done", observed: before };
    if (canTest) await refuseOtherStore(ctx, current);
    const [ownEntry, isKeyProven] = await Promise.all([resultOf(ctx, ctx.input.step), hasProvenKey(ctx)]);
    if (ownEntry !== undefined && isKeyProven === true) {
      return { state: "done", observed: { note: "this key was proven on this store" } };
    }
    if (!current.isOnOldStore) {
      return {
        state: "refuse",
        hazard: "H2",
        why: `${ctx.input.release}-0 reports storage type "${current.status0?.storageType ?? "no answer"}", but the key can only be tested while the server runs on the old storage`,
      };
    }
    return { state: "todo", observed: { node: current.pod0?.spec?.nodeName } };
  },

  async act(ctx): Promise<Facts<"key-proof">> {
    const { pod0, status0 } = await readServerState(ctx);
    const { type = "shamir", threshold = 1, version } = status0 ?? {};
    const unsealMethod = unsealMethodOf(ctx.input.unseal, { type, ...status0 });
    const key = unsealMethod === "secret" ? await ctx.keys() : undefined;
    const { entries, unsalted, ...jobFacts } = await readSealedEntries(ctx, pod0?.spec?.nodeName);
    if (unsalted.length > 0) await refuseUnsaltedMounts(ctx, unsalted);
    const store = storeDigest(entries);
    if (key === undefined) return { ...jobFacts, store, opener: unsealMethod, seal: type, version };
    return {
      ...jobFacts,
      store,
      version,
      ...(await testAndCopyKey(ctx, key, entries, { store, threshold })),
    };
  },

  verify: verifiedByAct,
};

/**
 * Tests that the key in the key Secret decrypts the store's keyring, and makes an immutable copy of the
 * Secret.
 * @throws Refused if the Secret has too few key shares or a wrong key
 */
async function testAndCopyKey(
  ctx: StepContext,
  { unsealKey, shares = [unsealKey], names = shareNames(ctx.input.keySecret), resourceVersion }: UnsealKey,
  entries: SealedEntries,
  { store, threshold }: { readonly store: string; readonly threshold: number },
): Promise<Facts<"key-proof">> {
  const place = keyPlace(ctx.input);
  if (shares.length < threshold) {
    throw new Refused(
      ctx.input.keyFile === undefined
        ? `this store needs ${threshold} key shares, but the config names ${shares.length} in ${place}. Name more of them in openbao-migration:keySecret.unsealKey, or set openbao-migration:unseal to people`
        : `this store needs ${threshold} key shares, but ${place} has ${shares.length}. Add the missing key shares to that file`,
      "F24",
    );
  }
  const proof = proveKey([unsealKey], entries);
  if (!proof.proven) {
    // If there are more shares than the threshold, leaving out one share at a time shows which share is
    // wrong.
    const wrong = names.filter(
      (_, at) => shares.length > threshold && proveKey(shares.toSpliced(at, 1), entries).proven,
    );
    const [wrongName = ""] = wrong.length === 1 || names.length === 1 ? [...wrong, ...names] : [];
    const what =
      wrongName === "" ? `together, the key shares in "${names.join('", "')}"` : `key "${wrongName}"`;
    const fix =
      proof.reason === "wrong-key"
        ? `${addRightKey(ctx.input)}. Do not restart ${ctx.input.release}-0 before that, because you could not unseal it`
        : "This program does not know how this version of OpenBao stores its keys";
    throw new Refused(
      `${what} of ${place} ${wrongName === "" ? "do" : "does"} not unseal this store: ${proof.why}. ${fix}`,
      "F24",
    );
  }
  return {
    fingerprint: keyFingerprint(unsealKey, store),
    terms: proof.terms,
    keyCopy: await backUpTestedKeys(ctx, unsealKey),
    secretVersion: resourceVersion,
  };
}
