// Before: each node has been restarted once without the old key, and the content has been compared.
// After: the old key is in the file that the config names, and is removed from the key Secret and its copies.
// With auto-unseal, the old key is now the recovery key.
import { existsSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { hasOurLabels } from "../../cluster/fieldOwners.ts";
import { labelsAt, listAt, nameOf } from "../../cluster/fields.ts";
import { replacePrivateFile } from "../../local/privateFile.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { asHex, isKeyOrShare, secretText, shareNames, type UnsealKey } from "../../openbao/keys/keySecret.ts";
import { bareValue, storedKeys, withoutKeys } from "../../openbao/keys/storedKeys.ts";
import { Refused, type Step, type StepContext, type Facts, type Observation } from "../../run/step.ts";
import { readStatefulSet, serverPods } from "../../server/serverPods.ts";
import { refuseKeyReferences } from "./keyReferences.ts";
import { assertHardenedValues } from "./sealValues.ts";
import { secretsPath } from "../../cluster/paths.ts";
import { reveal } from "../../openbao/keys/concealed.ts";
import { resultOf } from "../../run/state/readState.ts";

declare module "../../cluster/stepFacts.ts" {
  interface StepRegistry {
    "remove-old-key": { file: "removeOldKey"; facts: { holders: readonly string[] } };
  }
}

interface SecretWithKey extends KubeObject {
  readonly data?: Readonly<Record<string, string>>;
}

/** `kubectl apply` stores a copy of the whole Secret in this annotation, including the keys. */
const LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration";

const READS = ["harden"] as const;

export const removeOldKey: Step<"remove-old-key", typeof READS> = {
  id: "remove-old-key",
  reads: READS,

  async observe(ctx): Promise<Observation<"remove-old-key">> {
    const holders = (await listSecretsWithKey(ctx)).map(nameOf);
    if (holders.length === 0) return { state: "done", observed: { holders } };
    const proved = ["restart-sealed", "compare-hardened"].map((step) => resultOf(ctx, step));
    if ((await Promise.all(proved)).every((entry) => entry !== undefined))
      return { state: "todo", observed: { holders } };
    const why = "no restart has proved yet that the servers can be unsealed without the old key";
    return { state: "refuse", hazard: "F72", why };
  },

  async act(ctx) {
    await assertHardenedValues(ctx);
    const key = await ctx.keys();
    // Change the key Secret last, so that the next run can still read the key from it if this run is
    // interrupted.
    const isCopy = (secret: SecretWithKey) => nameOf(secret) !== ctx.input.keySecret.name;
    const holders = await listSecretsWithKey(ctx);
    for (const secret of holders) await refuseIfPodsNeed(ctx, secret, key);
    saveKeyToFile(ctx, key, holders);
    for (const copy of holders.filter(isCopy)) saveOtherKey(ctx, key, copy);
    for (const secret of [...holders.filter(isCopy), ...holders.filter((one) => !isCopy(one))]) {
      refuseManaged(ctx, secret);
      await removeKeyFromSecret(ctx, secret, key);
    }
  },

  async verify(ctx): Promise<Facts<"remove-old-key">> {
    const left = (await listSecretsWithKey(ctx)).map(nameOf);
    if (left.length === 0) return { holders: left };
    const names = left.join(", ");
    throw new Refused(
      `the old key is in the cluster again, in Secret ${names}. Remove the key from the source that writes this Secret`,
      "I49",
    );
  },
};

/** Returns those of the key Secret and its copies that still contain a key share. */
async function listSecretsWithKey({ kube, input }: StepContext): Promise<SecretWithKey[]> {
  const { name } = input.keySecret;
  const all = await kube.list<SecretWithKey>(secretsPath(input.namespace));
  const withKey = all.filter((one) => shareNames(input.keySecret).some((key) => keysAt(one, key).length > 0));
  const holders = withKey.filter((one) => nameOf(one) === name || nameOf(one).startsWith(`${name}-kept-`));
  // Earlier releases left the fallback Secret of a reseed behind. It must not make their finished step act again.
  if (holders.length === 0) return [];
  const isFallback = (one: SecretWithKey) => nameOf(one).startsWith(`${name}-init-`) && hasOurLabels(one);
  return [...withKey.filter(isFallback), ...holders];
}

/**
 * Returns the values in one data key of a Secret that may be key shares. Returns none for the output of `bao
 * operator init` from which the shares have been removed.
 */
function keysAt(secret: SecretWithKey, name: string): readonly string[] {
  const text = secretText(secret, name);
  return text === undefined ? [] : (storedKeys(text)?.keys ?? [bareValue(text)]);
}

/**
 * Writes the old key to the file `harden.keepKeyIn`, one key share per line: first the shares that the config
 * names, then any further shares of the same key.
 * @throws Refused if the file exists with other content
 */
function saveKeyToFile(ctx: StepContext<"harden">, key: UnsealKey, holders: readonly SecretWithKey[]): void {
  const file = ctx.input.harden?.keepKeyIn;
  if (file === undefined) throw new Error("the step has no harden.keepKeyIn; this is a bug");
  const named = (key.shares ?? [key.unsealKey]).map(reveal);
  const found = holders.flatMap((one) => Object.keys(one.data ?? {}).flatMap((name) => keysAt(one, name)));
  const all = [...named, ...found.filter((value) => isKeyOrShare(value, key))];
  const lines = (values: readonly string[]) => `${values.join("\n")}\n`;
  const text = lines(all.filter((value, n) => all.findIndex((one) => asHex(one) === asHex(value)) === n));
  const path = resolve(file);
  const existing = existsSync(path) ? readFileSync(path, "utf8") : undefined;
  if (existing !== undefined && existing !== text && existing !== lines(named)) {
    throw new Refused(
      `"${file}" already exists and does not contain the old key. Name another file in openbao-migration:harden.keepKeyIn`,
      "F87",
    );
  }
  if (existing !== text) replacePrivateFile(path, text);
  if (readFileSync(path, "utf8") !== text)
    throw new Error(`"${file}" does not contain the key that was just written to it`);
  const use =
    ctx.input.harden?.seal === undefined
      ? "You need the old key to unseal older backups: keep it somewhere safe for as long as you keep those backups"
      : "The old unseal key is the recovery key now: keep it somewhere safe, and separate from the seal's key";
  ctx.log(`the old key is in "${file}". ${use}`);
}

/**
 * Saves the key of a copy that does not contain the old key, in a file next to `harden.keepKeyIn`. The copy is
 * deleted afterwards, and may have the only key of an older backup or of a store that was set aside.
 * @throws Refused if the file exists with other content
 */
function saveOtherKey(ctx: StepContext<"harden">, key: UnsealKey, copy: SecretWithKey): void {
  const values = shareNames(ctx.input.keySecret).flatMap((name) => keysAt(copy, name));
  if (values.every((value) => isKeyOrShare(value, key))) return;
  const file = `${ctx.input.harden?.keepKeyIn}.${nameOf(copy)}`;
  const [path, text] = [resolve(file), `${values.join("\n")}\n`];
  if (!existsSync(path)) replacePrivateFile(path, text);
  if (readFileSync(path, "utf8") !== text) {
    throw new Refused(
      `"${file}" already exists and does not contain the key of Secret "${nameOf(copy)}". Move that file elsewhere`,
      "F87",
    );
  }
  ctx.log(
    `Secret "${nameOf(copy)}" has a different key, which is now in "${file}". Keep it for as long as you keep the store or the backups that it unseals`,
  );
}

/** Throws `Refused` if Flux or an owning object manages the Secret, because it would restore the old key. */
function refuseManaged(ctx: StepContext<"harden">, secret: SecretWithKey): void {
  const labels = labelsAt(secret, "metadata", "labels");
  const annotations = labelsAt(secret, "metadata", "annotations");
  const owner = listAt(secret, "metadata", "ownerReferences").length > 0 ? "another object" : undefined;
  const flux = labels["kustomize.toolkit.fluxcd.io/name"];
  const isApplied = flux !== undefined && annotations["kustomize.toolkit.fluxcd.io/reconcile"] !== "disabled";
  const by = isApplied ? `Kustomization ${flux}` : owner;
  if (by === undefined) return;
  throw new Refused(
    `Secret "${nameOf(secret)}" is written by ${by}, which would bring the old key back. Remove the key from that source (a copy of the key is in "${ctx.input.harden?.keepKeyIn}")`,
    "I49",
  );
}

/**
 * Removes the old key from a Secret. The key Secret keeps its other data, such as the token, and is deleted
 * only if nothing is left. A copy of the key Secret is always deleted.
 */
async function removeKeyFromSecret(
  { kube, input }: StepContext,
  secret: SecretWithKey,
  key: UnsealKey,
): Promise<void> {
  const path = `${secretsPath(input.namespace)}/${nameOf(secret)}`;
  const data = remainingData(input, secret, key);
  if (nameOf(secret) !== input.keySecret.name || data.length === 0) {
    await kube.remove(path, { preconditions: { uid: secret.metadata?.uid } });
    return;
  }
  const { [LAST_APPLIED]: _copy, ...annotations } = secret.metadata?.annotations ?? {};
  // The object includes the resourceVersion that was read, so the API server rejects the update if the Secret
  // has changed since.
  await kube.replace(path, {
    ...secret,
    metadata: { ...secret.metadata, annotations },
    data: Object.fromEntries(data),
  });
}

function remainingData(
  input: StepContext["input"],
  secret: SecretWithKey,
  key: UnsealKey,
): (readonly [string, string])[] {
  return Object.entries(secret.data ?? {}).flatMap(([name, value]) => {
    const isOld =
      shareNames(input.keySecret).includes(name) ||
      keysAt(secret, name).some((one) => isKeyOrShare(one, key));
    if (!isOld) return [[name, value] as const];
    const rest = withoutKeys(secretText(secret, name)!);
    return rest === undefined ? [] : [[name, Buffer.from(rest).toString("base64")] as const];
  });
}

/** The running pods count too, because a container reads its variables from the Secret at each restart. */
async function refuseIfPodsNeed(ctx: StepContext, secret: SecretWithKey, key: UnsealKey): Promise<void> {
  const remaining = new Map(remainingData(ctx.input, secret, key));
  const removed = Object.keys(secret.data ?? {}).filter((name) => !remaining.has(name));
  for (const pod of [(await readStatefulSet(ctx)).spec?.template, ...(await serverPods(ctx))])
    refuseKeyReferences(pod?.spec, nameOf(secret), removed);
}
