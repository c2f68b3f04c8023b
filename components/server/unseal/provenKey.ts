import { createHash } from "node:crypto";
import { NoKey, type UnsealKey } from "../../openbao/keys/keySecret.ts";
import { putBack } from "../../openbao/keys/keySecretWriter.ts";
import { isProvenKey, isProvenMethod, newestProof } from "../../openbao/keys/unsealMethod.ts";
import { type SealedEntries, proveKey, storeDigest } from "../../openbao/keys/proveKey.ts";
import { INACCESSIBLE_FOLDER, MISSING_TOOL, throwUnlessSucceeded, NO_STORE } from "../../jobs/jobResult.ts";
import {
  DAMAGED_FILES_TEXT,
  damagedFilesRemedy,
  LINE_BREAK_IN_NAME,
  UNREADABLE_FILES,
} from "../../jobs/fileDamage.ts";
import { removeOwnJob, runJob } from "../../jobs/nodeJob.ts";
import { Refused, type StepContext, type Facts } from "../../run/step.ts";
import { recordedSnapshot, keyFacts } from "../snapshotFile.ts";
import { keyProofJob } from "../../jobs/stepJobs.ts";
import { baoInPod } from "../../openbao/tlsOptions.ts";
import { partsOf, type Remedy } from "../../config/remedy.ts";
import {
  keyPlace,
  keyPlaceNoun,
  useKeyHolders,
  addRightKey,
  SAVE_PRESENT_KEY,
} from "../../openbao/keys/keySource.ts";
import { currentLeader } from "../leader.ts";
import { readServerState } from "../serverState.ts";
import { isRollbackStep } from "../../cluster/stepIds.ts";
import { readState, resultOf, oldStoreOf } from "../../run/state/readState.ts";
import { textsAt } from "../../cluster/fields.ts";

/**
 * The maximum size of the encoded keyring and stored keys, in characters. A keyring grows by about 200
 * characters with each rotation, so a valid one never reaches this limit.
 */
const MAX_TEXT = 300_000;

/**
 * The two encrypted entries of the old store that an unseal decrypts, the size of the largest file in
 * bytes, and the digests of the mount tables and of the files with the issuers of identity tokens.
 */
interface SealedStore {
  readonly entries: SealedEntries;
  readonly largest: number;
  readonly mounts: string | undefined;
  readonly issuerFiles: string | undefined;
  /** The uuids of the KV v2 mounts that have secrets, but no stored salt. */
  readonly unsalted: readonly string[];
}

/**
 * Reads the two entries that an unseal decrypts, still encrypted, from the volume of openbao-0. A Job returns
 * them in its termination message, which is deleted together with the Job. They never pass through a log, a
 * ConfigMap or a network port.
 * @throws Refused if the volume does not contain the old store, or Error if the entries keep changing
 * while they are read
 */
export async function readSealedEntries(ctx: StepContext, node: string | undefined): Promise<SealedStore> {
  try {
    for (let attempt = 1; ; attempt++) {
      const read = await readText(ctx, node);
      if (read !== undefined) {
        const { text, ...seen } = read;
        return { entries: decodeEntries(text), ...seen };
      }
      if (attempt === 3)
        throw new Error(
          "OpenBao changed its keyring during each of three reads. Wait until the key rotation has finished",
        );
    }
  } finally {
    await removeOwnJob(ctx, keyProofJob(ctx.input, 0).name);
  }
}

/**
 * Reads the encoded entries in slices, with one run of the Job for each slice. Returns undefined if the
 * entries changed between two slices.
 */
async function readText(ctx: StepContext, node: string | undefined) {
  let text = "";
  let largest = 0;
  let mounts: string | undefined;
  let issuerFiles: string | undefined;
  const unsalted: string[] = [];
  const source = await oldStoreOf(ctx);
  for (let total = 1, digest = ""; text.length < total;) {
    const result = await runJob(ctx, keyProofJob(ctx.input, text.length, node, source));
    throwUnlessSucceeded(result, {
      22: NO_STORE,
      24: [
        "the volume no longer has room for the Raft store. The server keeps running. Enlarge the volume, or remove files that are not OpenBao's",
        "F33",
      ],
      25: [
        `the server keeps running, but ${DAMAGED_FILES_TEXT}`,
        "F20",
        damagedFilesRemedy(ctx.input.release),
      ],
      26: LINE_BREAK_IN_NAME,
      27: UNREADABLE_FILES,
      28: INACCESSIBLE_FOLDER,
      29: MISSING_TOOL,
    });
    const slice = String(result.facts["slice"] ?? "");
    total = Number(result.facts["total"]);
    if (slice === "" || !(total <= MAX_TEXT)) {
      throw new Error(
        "the unseal key cannot be tested: the Job that reads the encrypted keyring returned no data, or far too much",
      );
    }
    if (digest !== "" && digest !== result.facts["digest"]) return undefined;
    digest = String(result.facts["digest"]);
    text += slice;
    largest = Math.max(largest, Number(result.facts["largest"] ?? 0));
    mounts = result.facts["mounts"] as string | undefined;
    issuerFiles = result.facts["issuerFiles"] as string | undefined;
    unsalted.push(...textsAt(result.facts, "unsalted"));
    if (text.length >= total && createHash("sha256").update(text).digest("hex") !== digest) return undefined;
  }
  return { text, largest, mounts, issuerFiles, unsalted };
}

function decodeEntries(text: string): SealedEntries {
  const [storedKeys = "", keyring = ""] = text.split(".").map((part) => Buffer.from(part, "base64"));
  if (keyring.length === 0) throw new Error("core/_keyring is empty or not in the known format");
  return {
    keyring: Buffer.from(keyring),
    ...(storedKeys.length > 0 && { storedKeys: Buffer.from(storedKeys) }),
  };
}

async function proofEntry(ctx: StepContext) {
  const { copiesEntries, keyProvedBy } = ctx.input.method;
  // The key-proof entry applies to the old storage only.
  if (copiesEntries) return newestProof(await readState(ctx));
  for (const step of keyProvedBy) {
    const done = await (step === "snapshot" ? recordedSnapshot(ctx) : resultOf(ctx, step));
    if (done !== undefined) return done;
  }
  return undefined;
}

/**
 * Returns whether the current unseal method and key are the ones that were tested on this store, or undefined
 * if the journal records no test. With key holders or auto-unseal, that test is the trial migration. While
 * the server is down, a change of the unseal method is accepted, because only the next unseal can test it.
 */
export async function hasProvenKey(ctx: StepContext): Promise<boolean | undefined> {
  const proof = (await proofEntry(ctx))?.observed;
  if (typeof proof?.store !== "string") return undefined;
  const isSameMethod = isProvenMethod(proof, ctx.input.unseal);
  if (isSameMethod === false) return (await readServerState(ctx)).status0 === undefined;
  return isSameMethod ?? isProvenKey(proof, (await ctx.keys()).unsealKey);
}

/**
 * Returns true if this program would unseal with a key that differs from the one that was tested. The form of
 * the key does not matter, and neither does the choice of key shares.
 */
export async function hasOtherKey(ctx: StepContext): Promise<boolean> {
  const proof = (await proofEntry(ctx))?.observed;
  if (typeof proof?.store !== "string" || isProvenMethod(proof, ctx.input.unseal) !== undefined) return false;
  return !isProvenKey(proof, (await ctx.keys()).unsealKey);
}

/**
 * Tests the stored key on the old store if key holders have unsealed until now, so that the journal has no
 * fingerprint to compare it with. Call this before a running server is stopped, or a follower is started.
 * @throws Refused if the key is wrong (F24)
 */
export async function testKeyAfterKeyHolders(ctx: StepContext): Promise<void> {
  if (ctx.input.unseal !== "secret" || !ctx.input.method.copiesEntries) return;
  const migration = await readState(ctx);
  if (newestProof(migration)?.observed.opener !== "people") return;
  // Without a leader there is an outage, which a Job would prolong. The sealed server rejects a wrong key itself.
  if ((await currentLeader(ctx)) === undefined) return;
  const [{ unsealKey }, { pod0 }] = await Promise.all([ctx.keys(), readServerState(ctx)]);
  const { entries } = await readSealedEntries(ctx, pod0?.spec?.nodeName);
  const proof = proveKey([unsealKey], entries);
  if (!proof.proven)
    throw new Refused(
      `the key in ${keyPlace(ctx.input)} does not unseal the store that was migrated: ${proof.why}. Nothing was stopped`,
      "F24",
      [
        `${addRightKey(ctx.input)}.`,
        isRollbackStep(ctx.input.step)
          ? "If the store was rekeyed on Raft, this rollback needs the key shares from before the cutover."
          : "If the store was rekeyed on Raft, your key may be right, but only the old store is available to test it. Do not put the old key back. Type the new shares by hand.",
        ...useKeyHolders(ctx.input),
      ],
    );
  // In a rollback, such an entry would mean that the migration has continued.
  if (!isRollbackStep(ctx.input.step))
    await ctx.journal.append({
      step: "key-test",
      beat: "done",
      observed: keyFacts(unsealKey, storeDigest(entries)),
    });
}

/**
 * Reads the unseal key from the key Secret, and checks that it is the key that was tested. Both happen in one
 * call, because the Secret may change at any time. If key holders have unsealed until now, there is no tested
 * key to compare it with (see `testKeyAfterKeyHolders`).
 * @param rekeyed the instructions for the case that the Secret is correct, because the store was rekeyed
 * @throws Refused if the key is not the tested one, because a wrong key would hang a joining follower (F26)
 */
export async function provenKey(
  ctx: StepContext,
  rekeyed: Remedy = unsealByHand(ctx, `${ctx.input.release}-0`),
): Promise<UnsealKey> {
  const proof: Facts<"key-proof"> | undefined = (await proofEntry(ctx))?.observed;
  if (typeof proof?.store !== "string" || proof.opener === "people") return ctx.keys();
  try {
    const key = await ctx.keys();
    if (isProvenKey(proof, key.unsealKey)) return key;
  } catch (error) {
    // Treat a missing key like a changed key. A deployment from Git may have overwritten the key with a
    // placeholder.
    if (!(error instanceof NoKey)) throw error;
    if (ctx.input.keyFile !== undefined)
      throw new Refused(error.message, "F25", [
        "Put the file back, or correct the config key keyFile.",
        ...useKeyHolders(ctx.input),
      ]);
  }
  const { keySecret } = ctx.input;
  // In a migration that restores a snapshot, the name of the backup Secret is in the journal entry of step
  // set-aside.
  const copy = proof.keyCopy ?? (await resultOf(ctx, "set-aside"))?.observed.keyCopy;
  const restore =
    typeof copy === "string" && ctx.input.keyFile === undefined
      ? [`${SAVE_PRESENT_KEY} Then put the tested key back, from its backup copy:`, putBack(keySecret, copy)]
      : [
          ctx.input.keyFile === undefined
            ? `${SAVE_PRESENT_KEY} Then put the tested key back.`
            : `${addRightKey(ctx.input)}.`,
        ];
  throw new Refused(
    `somebody has changed the unseal key in ${keyPlace(ctx.input)} since it was tested, so it may not unseal this store`,
    "F26",
    [
      ...restore,
      `If the store was rekeyed since then, leave the ${keyPlaceNoun(ctx.input)} as it is, and do this instead.`,
      ...partsOf(rekeyed),
    ],
  );
}

export function unsealByHand({ input }: StepContext, pod: string): Remedy {
  return ["Unseal the sealed server by hand:", baoInPod(input, pod, "operator", "unseal")];
}
