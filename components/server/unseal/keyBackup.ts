// Backs up the key Secret. If something overwrites that Secret during the migration, the only keys of the
// store are lost. This has happened in practice, through a deployment tool that applied an old copy, and
// through an init Job that found an empty server. So the keys are copied to an immutable Secret in stage
// backup, and at the latest before an old store is moved out of the way.
import { NoKey } from "../../openbao/keys/keySecret.ts";
import { keyBackupName, isCopied, backUpKeySecret, putBack } from "../../openbao/keys/keySecretWriter.ts";
import { withInitRefusals } from "../emptyStore.ts";
import { stageName } from "../../run/state/rollbackProgress.ts";
import { Refused, type StepContext } from "../../run/step.ts";
import { keyPlace } from "../../openbao/keys/keySource.ts";
import type { Concealed } from "../../openbao/keys/concealed.ts";
import { resultOf } from "../../run/state/readState.ts";

/**
 * Copies the key Secret to an immutable backup Secret. With a key file, nothing is copied: its key shares
 * must not get into the cluster, and the key Secret is not the place of the tested key.
 * @returns the name of the backup, for the journal, or undefined if there is no key to copy
 */
export async function backUpKeys(ctx: StepContext): Promise<string | undefined> {
  const { namespace, keySecret, keyFile, method } = ctx.input;
  if (keyFile !== undefined) return undefined;
  const name = method.makesNewKeys ? await reseedBackupName(ctx) : undefined;
  const backup = await withInitRefusals(ctx, () => backUpKeySecret(ctx.kube, namespace, keySecret, name));
  return backup?.name;
}

/**
 * Returns the name of the backup Secret for the old keys, in a migration that initialises an empty store with
 * new keys (reseed). Each attempt after a rollback gets a new name, because the keys may have changed in
 * between, and an existing backup is immutable.
 */
export async function reseedBackupName(ctx: StepContext): Promise<string> {
  return stageName(keyBackupName(ctx.input.keySecret), (await ctx.journal.run())?.entries ?? []);
}

/**
 * Backs up the key Secret after `unsealKey` was tested.
 * @throws Refused if the Secret has changed since the test, because the backup would then contain untested
 * keys
 */
export async function backUpTestedKeys(ctx: StepContext, unsealKey: Concealed): Promise<string | undefined> {
  const name = await backUpKeys(ctx);
  if ((await ctx.keys()).unsealKey.equals(unsealKey)) return name;
  throw new Refused(
    `${keyPlace(ctx.input)} was changed while its key was being tested. Find out who changed it`,
    "F26",
  );
}

/**
 * Runs `work`, which needs the correct unseal key from the key Secret.
 * @throws Refused with instructions for restoring the backup, if the key is missing or wrong and the Secret
 * differs from its backup
 */
export async function withStoredKey<T>(ctx: StepContext, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    const wrong = error instanceof NoKey || (error instanceof Refused && error.hazard === "F29");
    const copy = wrong ? await setAsideKeyBackup(ctx) : undefined;
    const { namespace, keySecret } = ctx.input;
    if (copy === undefined || (await isCopied(ctx.kube, namespace, keySecret, copy))) throw error;
    throw await keysChangedRefusal(ctx);
  }
}

export async function keysChangedRefusal(ctx: StepContext): Promise<Refused> {
  const { keySecret } = ctx.input;
  const copy = await setAsideKeyBackup(ctx);
  // Back up the current keys first. The suggested command overwrites them, and they may be the only keys of a
  // store that another program has initialised.
  const currentBackup = await backUpKeys(ctx);
  const backupNote =
    currentBackup === undefined ? "" : ` (its current keys have been copied to Secret "${currentBackup}")`;
  const restore =
    copy === undefined
      ? ["Then put back the unseal key that belongs to the snapshot."]
      : ["Then restore the previous keys from their backup copy:", putBack(keySecret, copy)];
  return new Refused(`Secret "${keySecret.name}" was changed while the store was empty${backupNote}`, "F26", [
    "Suspend whatever changed it.",
    ...restore,
  ]);
}

/**
 * Returns the name of the backup Secret with the keys of the store that step set-aside has moved away, or
 * undefined if there is no such backup.
 */
export async function setAsideKeyBackup(ctx: StepContext): Promise<string | undefined> {
  const name = (await resultOf(ctx, "set-aside"))?.observed.keyCopy;
  return typeof name === "string" ? name : undefined;
}
