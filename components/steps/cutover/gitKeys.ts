// Steps git-keys and git-keys-land keep the SOPS-encrypted copy of the key Secret in Git up to date.
// Before: the key Secret contains the current keys, and the config names a file in the Git checkout for their
// SOPS-encrypted copy.
// After: on the configured branch, that file contains the same keys. Only migration method reseed, which creates new
// keys, writes the file. It also pushes the branch if the config asks for that, because a CI runner's clone
// may be deleted after the run.
import { findKeySecret, readKeySecret, type KeySecretContent } from "../../openbao/keys/keySecret.ts";
import { keyFingerprint } from "../../openbao/keys/proveKey.ts";
import { git, isPushed, pushBranch, fetchMissingBranch } from "../../checkout/git.ts";
import {
  readSopsKeyFile,
  writeSopsKeyFile,
  type SopsKeyPlace,
  type KeyCopyComparison,
} from "../../checkout/sopsKeyFile.ts";
import type { Keys } from "../../checkout/sopsSecret.ts";
import { recheckStep } from "../../server/emptyStore.ts";
import { reseedBackupName } from "../../server/unseal/keyBackup.ts";
import { convertLandRefusal } from "../land/landRefused.ts";
import { Refused, type Facts, type Observation, type Step, type StepContext } from "../../run/step.ts";
import { readState } from "../../run/state/readState.ts";

interface GitKeysFacts {
  copy: string;
  /** The digest of the encrypted file, recorded before the file is committed. */
  ciphertext: string;
  fingerprint: string;
  file: string;
  branch: string;
  sha256: string;
  recipients: number;
  compared: boolean;
}

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "git-keys": { file: "gitKeys"; facts: GitKeysFacts };
    "git-keys-land": { file: "gitKeys"; facts: GitKeysFacts };
  }
}

/**
 * The two steps that use this file. The first runs after the new store is initialised. The second runs when
 * the migration is committed to Git (stage land), possibly on another machine with another clone.
 */
const STEPS = ["git-keys", "git-keys-land"] as const;
const NOT_COMPARED =
  "encrypted for its recipients; not compared with the key Secret, because none of your age identities can decrypt it";

const READS = ["git"] as const;

export const gitKeys: Step<"git-keys", typeof READS, KeyCopyComparison> = {
  id: "git-keys",
  reads: READS,

  async observe(ctx): Promise<Observation<"git-keys">> {
    const live = await liveKeys(ctx);
    const place = keyFilePlace(ctx);
    if (!ctx.input.method.makesNewKeys)
      return observeUnchangedKeys(
        ctx,
        await convertLandRefusal("H6", () => readSopsKeyFile(place, live)),
        live,
      );
    const pushed =
      place.push !== true || (await convertLandRefusal("F69", () => isPushed(place.checkout, place.branch)));
    const copy = await copyAfterInit(ctx, live);
    if (copy.state === "differs") return differentKeysRefusal(ctx);
    // The file may be committed but not pushed, if a run died between the commit and the push, or if the
    // remote rejected the push.
    if (pushed && (await isWritten(ctx, copy, live)))
      return { state: "done", observed: factsOf(ctx, copy, live) };
    return { state: "todo", observed: { copy: copy.state } };
  },

  async act(ctx) {
    const { checkout, branch, file, push = false } = keyFilePlace(ctx);
    await ctx.lease.assertHeld();
    if (push && (await convertLandRefusal("F69", () => fetchMissingBranch(checkout, branch))))
      await recheckStep(ctx, gitKeys);
    const written = await writeOnce(ctx);
    if (!push) {
      ctx.log(
        `${file} is committed in this clone only. Push branch ${branch}, or the keys are lost with the clone`,
      );
      return written;
    }
    await ctx.lease.assertHeld();
    await convertLandRefusal("F69", async () =>
      pushBranch(checkout, branch, await git(checkout, "rev-parse", `refs/heads/${branch}`)),
    );
    return written;
  },

  async verify(ctx, written): Promise<Facts<"git-keys">> {
    return factsOf(ctx, written, await liveKeys(ctx));
  },
};

/**
 * Reads the encrypted copy of the keys in Git after this migration has created new keys. The file may be
 * missing, contain the old store's keys, or contain the new keys already.
 */
async function copyAfterInit(ctx: StepContext<"git">, live: Keys): Promise<KeyCopyComparison> {
  const old = await oldKeys(ctx);
  return convertLandRefusal("H6", () => readSopsKeyFile(keyFilePlace(ctx), live, old));
}

async function writeOnce(ctx: StepContext<"git">): Promise<KeyCopyComparison> {
  const live = await liveKeys(ctx);
  const copy = await copyAfterInit(ctx, live);
  if (await isWritten(ctx, copy, live)) return copy;
  const liveFingerprint = fingerprint(ctx, live);
  const note = (ciphertext: string) =>
    ctx.journal.append({
      step: ctx.input.step,
      beat: "act",
      observed: { ciphertext, fingerprint: liveFingerprint } satisfies Facts<"git-keys">,
    });
  const { noted, outdated } = await notedDigests(ctx, liveFingerprint);
  return convertLandRefusal("H6", () => writeSopsKeyFile(keyFilePlace(ctx), live, noted, note, outdated));
}

/**
 * Checks the encrypted copy of the keys in Git, for a migration that creates no new keys. The step writes
 * nothing in this case.
 */
function observeUnchangedKeys(
  ctx: StepContext<"git">,
  copy: KeyCopyComparison,
  live: Keys,
): Observation<"git-keys"> {
  if (copy.state === "missing") {
    const why = `Git has no file "${keyFilePlace(ctx).file}" on the branch that stage land commits to. Put the key Secret there, encrypted by SOPS, or remove git.keySecret from the config`;
    return { state: "refuse", hazard: "H6", why };
  }
  if (copy.state === "differs") return differentKeysRefusal(ctx);
  return { state: "done", observed: factsOf(ctx, copy, live) };
}

function differentKeysRefusal(ctx: StepContext<"git">): Observation<"git-keys"> {
  const { file, secret } = keyFilePlace(ctx);
  const why = `"${file}" in Git has other keys than Secret "${secret.name}". If that file is applied, the right keys may be overwritten. Find out which of the two unseals the store (step key-proof tests the Secret), and copy its keys into the other`;
  return { state: "refuse", hazard: "H6", why };
}

function factsOf(ctx: StepContext<"git">, copy: KeyCopyComparison, live: Keys): Facts<"git-keys"> {
  const compared = copy.state === "same";
  const { file, branch } = keyFilePlace(ctx);
  if (!compared) ctx.log(`${file}: ${NOT_COMPARED}`);
  return {
    file,
    branch,
    sha256: copy.sha256,
    recipients: copy.recipients?.length,
    compared,
    fingerprint: fingerprint(ctx, live),
  };
}

/**
 * Returns true if the SOPS-encrypted file in Git contains the current keys. A file that cannot be decrypted
 * counts if the journal shows that this migration wrote it for these keys.
 */
async function isWritten(
  ctx: StepContext<"git">,
  { state, sha256 = "" }: KeyCopyComparison,
  live: Keys,
): Promise<boolean> {
  if (state !== "unreadable") return state === "same";
  return (await notedDigests(ctx, fingerprint(ctx, live))).noted.has(sha256);
}

/**
 * Returns the digests of the encrypted files that the journal records: `noted` for the keys with the given
 * fingerprint, and `outdated` for earlier keys.
 */
async function notedDigests(ctx: StepContext, liveFingerprint: string) {
  const entries = (await readState(ctx)).step(STEPS).all;
  const digests = (current: boolean) =>
    new Set(
      entries
        .filter(({ observed }) => (observed.fingerprint === liveFingerprint) === current)
        .flatMap(({ observed }) => observed.ciphertext ?? []),
    );
  return { noted: digests(true), outdated: digests(false) };
}

function fingerprint(ctx: StepContext<"git">, { unsealKey }: Keys): string {
  return keyFingerprint(unsealKey, `git ${keyFilePlace(ctx).file}`) ?? "none";
}

/**
 * Returns the keys that their encrypted copy in Git is compared with. The root token is left out if it comes
 * from `tokenFile`, because it is not in the key Secret then.
 */
async function liveKeys(ctx: StepContext): Promise<Keys> {
  const key = await ctx.keys();
  return ctx.input.tokenFile === undefined ? { ...key, rootToken: await ctx.token() } : key;
}

async function oldKeys(ctx: StepContext): Promise<KeySecretContent | undefined> {
  const { namespace, keySecret } = ctx.input;
  const name = await reseedBackupName(ctx);
  // If the old store had no keys, no backup Secret was created.
  if ((await findKeySecret(ctx.kube, namespace, name)) === undefined) return undefined;
  return await readKeySecret(ctx.kube, namespace, { ...keySecret, name });
}

function keyFilePlace(ctx: StepContext<"git">): SopsKeyPlace {
  const { git, namespace, keySecret } = ctx.input;
  if (git?.keySecret === undefined)
    throw new Refused('the config names no file for the keys; set "openbao-migration:git.keySecret"', "F62");
  const { checkout, branch, keySecret: file, push } = git;
  return { checkout, branch, file, namespace, secret: keySecret, push };
}
