import { createHmac } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import {
  type InitKeys,
  type KeySecretRef,
  PLACEHOLDER,
  secretText,
  secretTexts,
  shareNames,
} from "./keySecret.ts";
import { bareValue, storedKeys } from "./storedKeys.ts";
import { isTransient, KubeError, type KubeClient, type KubeReader } from "../../cluster/kubeClient.ts";
import { secretsPath } from "../../cluster/paths.ts";
import { backupExclusionsOf, ownSecret, type SecretObject } from "../../cluster/ownSecret.ts";
import { kubectl, pipe, type Command } from "../../config/commands.ts";
import { withRemedy } from "../../config/remedy.ts";
import { conceal } from "./concealed.ts";

/**
 * The annotation that stops Flux from reconciling the key Secret. Git still has the previous store's keys,
 * which would overwrite the new ones (as in devantler-tech/platform#1979).
 */
const DISABLE_FLUX_RECONCILE = { "kustomize.toolkit.fluxcd.io/reconcile": "disabled" };
/**
 * How long to retry saving new keys. An API server that is being replaced can be unavailable for half a
 * minute (hazard F11).
 */
const KEEP_TRYING_SECONDS = 120;

/**
 * Thrown when keys cannot be written to their Secret, usually because it already contains other keys or was
 * changed concurrently. The message never contains a key.
 */
export class SinkTaken extends Error {
  override readonly name = "SinkTaken";
}

/**
 * Thrown when the new keys could not be written to the key Secret and were saved in a fallback Secret
 * instead. The message names that Secret.
 */
export class SavedInFallbackSecret extends SinkTaken {}

/**
 * Returns the name of the Secret that preserves the old store's keys when the migration method reseed first
 * replaces that store with a new, empty one.
 */
export function keyBackupName(ref: KeySecretRef): string {
  return `${ref.name}-before-reseed`;
}

/** A backup copy of the key Secret. */
export interface KeyCopy {
  /** The name of the Secret that contains the copy. */
  readonly name: string;
  /** resourceVersion of the key Secret that was copied. */
  readonly resourceVersion: string | undefined;
}

/**
 * Copies the keys of the key Secret into an immutable Secret, and verifies the copy. It is safe to call
 * again.
 * @param name the name of the copy. @default a name derived from the keys, so that copies of different keys
 * do not collide
 * @returns undefined if the key Secret has no keys
 * @throws SinkTaken if a Secret with that name contains different keys
 */
export async function backUpKeySecret(
  kube: KubeClient,
  namespace: string,
  ref: KeySecretRef,
  name?: string,
): Promise<KeyCopy | undefined> {
  const current = await kube.find<SecretObject>(secretsPath(namespace, ref.name));
  if (current === undefined || hasNoKeys(current, ref)) return undefined;
  const kept = Object.fromEntries(dataKeyNames(ref).map((key) => [key, current.data?.[key] ?? ""]));
  const unsealKey = shareNames(ref).map((key) => text(current, key));
  const copy =
    name ?? `${ref.name}-kept-${fingerprintKeys(unsealKey.join(" "), text(current, ref.rootToken))}`;
  await createIfAbsent(kube, namespace, { ...secret(copy, kept, current), immutable: true });
  if (!(await isCopied(kube, namespace, ref, copy))) {
    // The command in the remedy overwrites the current keys, which may be the only keys of another store.
    // Back them up first.
    const currentBackup = name === undefined ? undefined : await backUpKeySecret(kube, namespace, ref);
    throw withRemedy(
      new SinkTaken(
        `Secret "${copy}" already exists, and its keys differ from those in "${ref.name}". The keys of "${ref.name}" have been copied to "${currentBackup?.name}"`,
      ),
      [
        `If the copy is from an earlier migration, save it elsewhere and delete it. If somebody has overwritten "${ref.name}" since the migration moved the old store's files away, put its keys back:`,
        putBack(ref, copy),
      ],
    );
  }
  return { name: copy, resourceVersion: current.metadata?.resourceVersion };
}

/** Returns true if the key Secret and the Secret named `copy` contain the same keys. */
export async function isCopied(
  kube: KubeReader,
  namespace: string,
  ref: KeySecretRef,
  copy: string,
): Promise<boolean> {
  const [current, kept] = await Promise.all(
    [ref.name, copy].map((name) => kube.find<SecretObject>(secretsPath(namespace, name))),
  );
  return dataKeyNames(ref).every((key) => text(current, key) === text(kept, key));
}

/**
 * Restores the key Secret from a copy. Its current keys are backed up first, because they may be the only
 * keys of their store.
 * @throws SinkTaken if the copy does not exist or contains no keys
 */
export async function putCopyBack(
  kube: KubeClient,
  namespace: string,
  ref: KeySecretRef,
  copy: string,
): Promise<void> {
  const kept = await kube.find<SecretObject>(secretsPath(namespace, copy));
  if (kept === undefined || hasNoKeys(kept, ref))
    throw new SinkTaken(`Secret "${copy}" contains no keys that could be put back into "${ref.name}"`);
  const current = await kube.find<SecretObject>(secretsPath(namespace, ref.name));
  const known = await backUpKeySecret(kube, namespace, ref);
  const data = Object.fromEntries(dataKeyNames(ref).map((key) => [key, kept.data?.[key] ?? ""]));
  if (current === undefined)
    return void (await kube.create(secretsPath(namespace), secret(ref.name, data, kept)));
  // This resourceVersion makes the API server reject the write if the keys have changed since they were
  // backed up.
  const resourceVersion = known?.resourceVersion ?? current.metadata?.resourceVersion;
  const metadata = { ...current.metadata, ...(resourceVersion !== undefined && { resourceVersion }) };
  await kube.replace(secretsPath(namespace, ref.name), {
    ...current,
    metadata,
    data: { ...current.data, ...data },
  });
}

/**
 * Returns the command that restores the key Secret from a copy. The keys pass through a pipe, so they never
 * appear in a command-line argument.
 */
export function putBack(ref: KeySecretRef, copy: string): Command {
  return pipe(
    kubectl(["get", "secret", copy, "-o", "jsonpath=data: {.data}"]),
    kubectl(["patch", "secret", ref.name, "--type", "merge", "--patch-file", "/dev/stdin"]),
  );
}

/** Returns the names of the Secret's data keys that contain the key shares and the root token. */
function dataKeyNames(ref: KeySecretRef): string[] {
  return [...shareNames(ref), ref.rootToken];
}

/**
 * Returns the base64 Secret data for newly initialised keys. This program always initialises with a single
 * key share (see keyConfig.ts).
 */
function encodeKeys(ref: KeySecretRef, keys: InitKeys): Record<string, string> {
  return Object.fromEntries(
    Object.entries(secretTexts(ref, keys)).map(([key, value]) => [key, base64(value)]),
  );
}

function base64(value: string): string {
  return Buffer.from(value).toString("base64");
}

/** Returns a short fingerprint of the keys that does not reveal them. */
function fingerprintKeys(unsealKey: string, rootToken: string): string {
  return createHmac("sha256", unsealKey).update(`copy ${rootToken}`).digest("hex").slice(0, 12);
}

/** True while the key Secret has no keys yet, or does not exist. */
export async function isWaiting(kube: KubeReader, namespace: string, ref: KeySecretRef): Promise<boolean> {
  const current = await kube.find<SecretObject>(secretsPath(namespace, ref.name));
  return current === undefined || hasNoKeys(current, ref);
}

/**
 * Moves the old store's keys out of the key Secret. They are copied first, and only then replaced with the
 * placeholder.
 * @param copy the name of the Secret that receives the copy
 */
export async function emptyKeySecret(
  kube: KubeClient,
  namespace: string,
  ref: KeySecretRef,
  copy: string,
): Promise<void> {
  const kept = await backUpKeySecret(kube, namespace, ref, copy);
  if (kept === undefined) return;
  const empty = base64(PLACEHOLDER);
  await kube.mergePatch(secretsPath(namespace, ref.name), {
    metadata: { resourceVersion: kept.resourceVersion, annotations: DISABLE_FLUX_RECONCILE },
    data: Object.fromEntries(dataKeyNames(ref).map((key) => [key, empty])),
  });
}

/**
 * Removes the token from the key Secret. Key shares or recovery keys that are stored in the same value are
 * kept.
 */
export async function removeToken(kube: KubeClient, namespace: string, ref: KeySecretRef): Promise<void> {
  const current = await kube.get<SecretObject>(secretsPath(namespace, ref.name));
  const stored = text(current, ref.rootToken);
  const { keys = [], token = "" } = storedKeys(stored) ?? {};
  const rest = keys.length === 0 ? null : base64(stored.replaceAll(token, ""));
  await kube.mergePatch(secretsPath(namespace, ref.name), {
    metadata: { resourceVersion: current.metadata?.resourceVersion },
    data: { [ref.rootToken]: rest },
  });
}

/**
 * Checks with a dry run that the key Secret can be written, and returns a function that saves new keys in it.
 * That function creates the Secret, or fills an empty Secret that has not changed since the check. It never
 * overwrites an existing key (hazard I2).
 * @throws SinkTaken if the Secret already has a key; KubeError if the Secret cannot be written
 */
export async function prepareKeyWriter(
  kube: KubeClient,
  namespace: string,
  ref: KeySecretRef,
): Promise<(keys: InitKeys) => Promise<void>> {
  const existing = await kube.find<SecretObject>(secretsPath(namespace, ref.name));
  if (existing !== undefined && !hasNoKeys(existing, ref)) {
    throw new SinkTaken(`Secret "${ref.name}" already has a key, which this program never overwrites`);
  }
  const write = (keys: InitKeys, dryRun: boolean): Promise<unknown> => {
    const data = encodeKeys(ref, keys);
    const query: Record<string, string> = dryRun ? { dryRun: "All" } : {};
    if (existing === undefined) return kube.create(secretsPath(namespace), secret(ref.name, data), query);
    const metadata = {
      resourceVersion: existing.metadata?.resourceVersion,
      annotations: DISABLE_FLUX_RECONCILE,
    };
    return kube.mergePatch(secretsPath(namespace, ref.name), { metadata, data }, query);
  };
  await write({ unsealKey: conceal(PLACEHOLDER), rootToken: conceal(PLACEHOLDER) }, true);
  return (keys) => saveKeysOrFallBack(kube, namespace, ref, keys, () => write(keys, false), existing);
}

/**
 * Saves the new keys, whose only copy is in memory. Transient failures are retried. If the key Secret cannot
 * be written, the keys are saved in a fallback Secret and SavedInFallbackSecret is thrown.
 */
async function saveKeysOrFallBack(
  kube: KubeClient,
  namespace: string,
  ref: KeySecretRef,
  keys: InitKeys,
  write: () => Promise<unknown>,
  keySecret: SecretObject | undefined,
): Promise<void> {
  if (await writeAndConfirm(write, () => containsKeys(kube, namespace, ref.name, ref, keys))) return;
  const name = `${ref.name}-init-${Date.now().toString(36)}`;
  const fallback = secret(name, encodeKeys(ref, keys), keySecret);
  const create = () => kube.create(secretsPath(namespace), fallback);
  if (!(await writeAndConfirm(create, () => containsKeys(kube, namespace, name, ref, keys)))) {
    throw new SinkTaken(
      `the new keys are lost, because neither Secret "${ref.name}" nor another one could be written after the new store was initialised. The next run moves that empty store out of the way, and creates a new one`,
    );
  }
  throw new SavedInFallbackSecret(
    `the new keys could not be written into Secret "${ref.name}". They are in Secret "${name}": copy them into "${ref.name}"`,
  );
}

/**
 * Retries a write until reading back confirms it. Reading back is necessary because the response to a
 * successful write can be lost (hazard F13).
 * @returns false if the API server rejects the write, if the Secret has other content, or if the API server
 * is unavailable for longer than KEEP_TRYING_SECONDS
 */
async function writeAndConfirm(
  write: () => Promise<unknown>,
  isThere: () => Promise<boolean>,
): Promise<boolean> {
  const end = performance.now() + KEEP_TRYING_SECONDS * 1000;
  for (let pause = 500; ; pause = Math.min(2 * pause, 5_000)) {
    try {
      const failure = await write().then(
        () => undefined,
        (error: unknown) => error,
      );
      if (failure !== undefined && !(failure instanceof KubeError)) throw failure;
      if (await isThere()) return true;
      if (!isTransient(failure)) return false;
    } catch (error) {
      if (!(error instanceof KubeError)) throw error;
      if (!isTransient(error)) return false;
    }
    if (performance.now() + pause > end) return false;
    await delay(pause);
  }
}

async function containsKeys(
  kube: KubeReader,
  namespace: string,
  name: string,
  ref: KeySecretRef,
  keys: InitKeys,
): Promise<boolean> {
  const now = await kube.find<SecretObject>(secretsPath(namespace, name));
  const wanted = encodeKeys(ref, keys);
  return Object.entries(wanted).every(([key, value]) => now?.data?.[key] === value);
}

function hasNoKeys(object: SecretObject, ref: KeySecretRef): boolean {
  return dataKeyNames(ref).every((key) => {
    const value = bareValue(text(object, key));
    return value === "" || value === PLACEHOLDER;
  });
}

function text(object: SecretObject | undefined, key: string): string {
  return secretText(object, key) ?? "";
}

async function createIfAbsent(kube: KubeClient, namespace: string, object: SecretObject): Promise<void> {
  try {
    await kube.create(secretsPath(namespace), object);
  } catch (error) {
    if (!(error instanceof KubeError) || error.status !== 409) throw error;
  }
}

/** @param original the Secret that the keys come from or belong into. Backups that leave it out also leave out the new one. */
function secret(name: string, data: Record<string, string>, original: SecretObject = {}): SecretObject {
  return ownSecret({ name, ...backupExclusionsOf(original) }, data);
}
