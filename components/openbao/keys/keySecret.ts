import type { KubeReader } from "../../cluster/kubeClient.ts";
import type { KubeObject } from "../../cluster/kubeObject.ts";
import { at } from "../../cluster/fields.ts";
import { decodeText } from "../../local/textFile.ts";
import { combineShares, keyBytes } from "./shamir.ts";
import { bareValue, initJson, storedKeys } from "./storedKeys.ts";
import { secretsPath } from "../../cluster/paths.ts";
import { conceal, reveal, type Concealed, type Credential } from "./concealed.ts";

export interface KeySecretRef {
  readonly name: string;
  /**
   * The name of the Secret's data key that contains the unseal key or all key shares, or a list of data keys
   * that each contain one key share.
   */
  readonly unsealKey: string | readonly string[];
  readonly rootToken: string;
}

/** The key material that unseals a server. */
export interface UnsealKey {
  /**
   * The unseal key. If there are several key shares, this is the key that results from combining them, in
   * hex.
   */
  readonly unsealKey: Concealed;
  /**
   * The individual key shares, if there are several. The server accepts only the shares, not the combined
   * key.
   */
  readonly shares?: readonly Concealed[];
  /**
   * A name for each key share, for use in messages. Set only if one data key of the Secret contains several
   * shares.
   */
  readonly names?: readonly string[];
  /** The resourceVersion of the Secret that the key was read from. */
  readonly resourceVersion?: string;
}

export interface KeySecretContent extends UnsealKey {
  readonly rootToken: Concealed;
}

/** The value that the key Secret contains until OpenBao has been initialised. */
export const PLACEHOLDER = "REPLACE_AFTER_INIT";

/**
 * Thrown when no usable unseal key or token is found. The message names where the key was expected, but never
 * its value.
 */
export class NoKey extends Error {
  override readonly name = "NoKey";
}

/** Returns the names of the Secret's data keys that contain the unseal key or its key shares. */
export function shareNames({ unsealKey }: Pick<KeySecretRef, "unsealKey">): readonly string[] {
  return typeof unsealKey === "string" ? [unsealKey] : unsealKey;
}

/**
 * Reads the unseal key and the root token into memory.
 * @throws NoKey that names the Secret and its key, never the value (hazard F25).
 */
export async function readKeySecret(
  kube: KubeReader,
  namespace: string,
  ref: KeySecretRef,
): Promise<KeySecretContent> {
  const { secret, ...version } = await readSecret(kube, namespace, ref.name);
  return { ...unsealKeyOf(ref, secret), rootToken: rootTokenOf(ref, secret), ...version };
}

/** Reads only the unseal key from the key Secret. @throws NoKey */
export async function readUnsealKey(
  kube: KubeReader,
  namespace: string,
  ref: KeySecretRef,
): Promise<UnsealKey> {
  const { secret, ...version } = await readSecret(kube, namespace, ref.name);
  return { ...unsealKeyOf(ref, secret), ...version };
}

/** Reads only the token from the key Secret. @throws NoKey */
export async function readRootToken(
  kube: KubeReader,
  namespace: string,
  ref: KeySecretRef,
): Promise<Concealed> {
  return rootTokenOf(ref, (await readSecret(kube, namespace, ref.name)).secret);
}

/** The key Secret or one of its copies, as the API server returned it. */
export type KeySecretObject = Concealed<KubeObject>;

/** Reads the key Secret or one of its copies. Returns undefined if it does not exist. */
export async function findKeySecret(
  kube: KubeReader,
  namespace: string,
  name: string,
): Promise<KeySecretObject | undefined> {
  const secret = await kube.find<KubeObject>(secretsPath(namespace, name));
  return secret && conceal(secret);
}

export function resourceVersionOf(secret: KeySecretObject | undefined): string | undefined {
  return secret && reveal(secret).metadata?.resourceVersion;
}

async function readSecret(kube: KubeReader, namespace: string, name: string) {
  const secret = await findKeySecret(kube, namespace, name);
  if (secret === undefined) throw new NoKey(`Secret "${name}" was not found in namespace "${namespace}"`);
  const resourceVersion = resourceVersionOf(secret);
  return { secret, ...(resourceVersion !== undefined && { resourceVersion }) };
}

/**
 * Returns the text under one key of a Secret, from `stringData` or from base64 `data`. Returns undefined if
 * the key is absent.
 */
export function secretText(secret: unknown, key: string): string | undefined {
  const plain = at(secret, "stringData", key);
  if (typeof plain === "string") return plain;
  const encoded = at(secret, "data", key);
  return typeof encoded === "string" ? decodeText(Buffer.from(encoded, "base64")) : undefined;
}

/**
 * Returns the name of the Secret's data key that contains the output of `bao operator init` with its token,
 * or undefined if there is none.
 */
export function initOutputIn(object: KeySecretObject | undefined): string | undefined {
  const secret = object && reveal(object);
  const names = Object.keys(at(secret, "data") ?? {});
  return names.find((name) => storedKeys(secretText(secret, name) ?? "")?.token !== undefined);
}

/**
 * The result of parsing a stored text: either the value, or a description of the problem that does not quote
 * the text.
 */
export type Read<T> = { readonly value: T; readonly fault?: undefined } | { readonly fault: string };

/** Extracts the unseal key or the key shares from a stored text. */
export function keysInText(text: string): Read<readonly string[]> {
  const keys = storedKeys(text)?.keys ?? [bareValue(text)];
  const fault = keys.length === 0 ? "contains no unseal key" : keys.map(problemOfKey).find(Boolean);
  return fault === undefined ? { value: keys } : { fault };
}

/** Extracts the token from a stored text. */
export function tokenInText(text: string): Read<string> {
  const { token } = storedKeys(text) ?? { token: bareValue(text) };
  if (token === undefined) return { fault: "contains no token" };
  const fault = problemOfKey(token);
  return fault === undefined ? { value: token } : { fault };
}

/** @throws NoKey */
function valueOf<T>(name: string, secret: unknown, key: string, read: (text: string) => Read<T>): T {
  const text = secretText(reveal(secret), key);
  if (text === undefined) throw new NoKey(`Secret "${name}" has no key "${key}"`);
  const found = read(text);
  if (found.fault !== undefined) throw new NoKey(`key "${key}" of Secret "${name}" ${found.fault}`);
  return found.value;
}

/** @throws NoKey */
export function rootTokenOf(ref: KeySecretRef, secret: unknown): Concealed {
  return conceal(valueOf(ref.name, secret, ref.rootToken, tokenInText));
}

/**
 * Extracts the unseal key from a Secret, and combines the key shares if there are several.
 * @throws NoKey if the key is missing, or if the shares cannot belong to the same key. The message identifies
 * shares by their names in the Secret.
 */
export function unsealKeyOf(ref: Pick<KeySecretRef, "name" | "unsealKey">, secret: unknown): UnsealKey {
  const entries = shareNames(ref).map((key) => ({ key, values: valueOf(ref.name, secret, key, keysInText) }));
  const shares = entries.flatMap(({ values }) => values.map(conceal));
  if (shares.length === 1) return { unsealKey: shares[0]! };
  const names = entries.flatMap(({ key, values }) =>
    values.map((_, n) => (values.length === 1 ? key : `${key}, share ${n + 1}`)),
  );
  const unsealKey = combinedKey(`Secret "${ref.name}"`, names, shares);
  return { unsealKey, shares, ...(names.length > entries.length && { names }) };
}

/**
 * Combines key shares, and returns the unseal key in hex.
 * @param place where the shares are stored, for the message
 * @throws NoKey if the shares cannot belong to the same key. The message identifies shares by `names`.
 */
export function combinedKey(
  place: string,
  names: readonly string[],
  shares: readonly Credential[],
): Concealed {
  const parts = shares.map((share) => keyBytes(reveal(share)) ?? Buffer.alloc(0));
  try {
    const fault = problemOfShares(names, parts);
    if (fault !== undefined) throw new NoKey(`${place}: ${fault}`);
    const key = combineShares(parts);
    const unsealKey = conceal(key.toString("hex"));
    key.fill(0);
    return unsealKey;
  } finally {
    for (const part of parts) part.fill(0);
  }
}

/** Calls `read` and returns its result, or undefined if it throws NoKey. */
export function unlessNoKey<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof NoKey) return undefined;
    throw error;
  }
}

/** Converts a key in hex or base64 to hex, so that keys can be compared regardless of their encoding. */
export function asHex(key: string): string {
  return keyBytes(key)?.toString("hex") ?? key;
}

/**
 * Returns true if `value` is the given unseal key in any encoding, or is one of its key shares. This includes
 * shares that the config does not name.
 */
export function isKeyOrShare(value: string, known: UnsealKey): boolean {
  const unsealKey = reveal(known.unsealKey);
  const shares = (known.shares ?? []).map(reveal);
  if ([unsealKey, ...shares].some((key) => asHex(key) === asHex(value))) return true;
  // Combine the value with the known shares. The result is the same unseal key only if the value is a share
  // of that key.
  const all = [...shares, value];
  const parts = all.map((share) => keyBytes(share) ?? Buffer.alloc(0));
  if (shares.length === 0 || problemOfShares(all, parts) !== undefined) return false;
  return combineShares(parts).toString("hex") === unsealKey;
}

/**
 * Returns the data of a key Secret for these keys, as plain text. If the unseal key and the token share one
 * data key, its value has the JSON format of `bao operator init`.
 */
export function secretTexts(
  ref: KeySecretRef,
  { unsealKey, shares = [unsealKey], rootToken }: UnsealKey & { readonly rootToken?: Concealed },
): Record<string, string> {
  if (ref.unsealKey === ref.rootToken)
    return { [ref.rootToken]: initJson(reveal(unsealKey), reveal(rootToken ?? "")) };
  return {
    ...Object.fromEntries(shareNames(ref).map((name, n) => [name, reveal(shares[n] ?? "")])),
    ...(rootToken !== undefined && { [ref.rootToken]: reveal(rootToken) }),
  };
}

/**
 * Returns the reason why the key shares cannot belong to the same key, or undefined if they can. The reason
 * identifies shares by `names`.
 */
function problemOfShares(names: readonly string[], parts: readonly Buffer[]): string | undefined {
  const undecodable = names.filter((_, at) => parts[at]!.length < 2);
  if (undecodable.length > 0) return `key share ${quoteNames(undecodable)} is neither hex nor base64`;
  const length = parts[0]!.length;
  const other = names.find((_, at) => parts[at]!.length !== length);
  if (other !== undefined) return `the key shares ${quoteNames([names[0]!, other])} differ in length`;
  // The last byte of a Shamir share is its x coordinate, which is different for each share of a key.
  const xCoordinates = parts.map((part) => part[length - 1]!);
  const duplicate = xCoordinates.findIndex((place, at) => xCoordinates.indexOf(place) !== at);
  if (duplicate < 0) return undefined;
  const pair = quoteNames([names[xCoordinates.indexOf(xCoordinates[duplicate]!)]!, names[duplicate]!]);
  return `the keys ${pair} contain the same key share. Replace one of them with a different key share`;
}

function quoteNames(names: readonly string[]): string {
  return names.map((name) => `"${name}"`).join(" and ");
}

function problemOfKey(value: string): string | undefined {
  if (value === "") return "is empty";
  if (value === PLACEHOLDER) return `is still the placeholder ${PLACEHOLDER}`;
  const isPlain = /^[\x21-\x7e]+$/.test(value);
  return isPlain
    ? undefined
    : "is neither a single key or token, nor one key share in each line, nor the complete output of initialising OpenBao once";
}

/** The keys that the init request returned. They exist only in memory until the caller saves them. */
export interface InitKeys {
  readonly unsealKey: Concealed;
  readonly rootToken: Concealed;
}
