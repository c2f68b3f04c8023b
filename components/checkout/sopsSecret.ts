import { createHmac, randomBytes, timingSafeEqual } from "node:crypto";
import { parseAllDocuments, type Document } from "yaml";
import {
  asHex,
  type KeySecretContent,
  unlessNoKey,
  type KeySecretObject,
  type KeySecretRef,
  rootTokenOf,
  secretText,
  secretTexts,
  shareNames,
  unsealKeyOf,
} from "../openbao/keys/keySecret.ts";
import { refusal } from "../run/landRefusal.ts";
import { conceal, reveal } from "../openbao/keys/concealed.ts";

/** A Secret manifest as parsed from a file. Its values may be encrypted. */
export interface SecretManifest {
  readonly apiVersion?: unknown;
  readonly kind?: unknown;
  readonly metadata?: { readonly name?: unknown; readonly [field: string]: unknown };
  readonly data?: Readonly<Record<string, unknown>>;
  readonly stringData?: Readonly<Record<string, unknown>>;
  readonly sops?: unknown;
  readonly [field: string]: unknown;
}

/**
 * An unseal key and the root token that belongs to it. The token is absent if the config reads it from a
 * file.
 */
export type Keys = Pick<KeySecretContent, "unsealKey" | "shares"> &
  Partial<Pick<KeySecretContent, "rootToken">>;

const CIPHERTEXT = /^ENC\[AES256_GCM,data:[^,\]]*,iv:[^,\]]+,tag:[^,\]]+,type:[a-z]+\]$/;
const RECIPIENT = /\bage1[0-9a-z]{20,}\b/g;

/**
 * Parses a file that must contain exactly one Secret of the given name, without decrypting it.
 * @throws LandRefusal if the file contains anything else, or if the kind or name is encrypted.
 */
export function parseSecret(text: string, file: string, name: string): SecretManifest {
  const parsed = parseAllDocuments(text) as Document[];
  const object = parsed.length === 1 ? (parsed[0]!.toJS({ maxAliasCount: 100 }) as unknown) : undefined;
  if (!Array.isArray(parsed) || parsed.length !== 1 || parsed[0]!.errors.length > 0)
    throw refusal(
      file,
      `the file is not valid YAML, or contains more than Secret "${name}"`,
      'Name a file for this Secret alone in "openbao-migration:git.keySecret"',
    );
  const secret = object as SecretManifest | null;
  if (secret?.kind === "Secret" && secret.metadata?.name === name) return secret;
  const hidden = [secret?.kind, secret?.metadata?.name].some((one) => CIPHERTEXT.test(String(one)));
  throw refusal(
    file,
    hidden
      ? "kind or name are encrypted too, so it is not clear which Secret this is"
      : `the file contains an object other than Secret "${name}"`,
    hidden
      ? "Set encrypted_regex: ^(data|stringData)$ in the rule in .sops.yaml, and encrypt the file again"
      : 'Name the right file in "openbao-migration:git.keySecret"',
  );
}

/** Returns the keys in the key Secret or in its decrypted copy, or undefined if it has no unseal key. */
export function keysIn(
  object: SecretManifest | KeySecretObject,
  ref: KeySecretRef,
): Partial<Keys> | undefined {
  const secret = reveal<unknown>(object);
  if (shareNames(ref).some((name) => secretText(secret, name) === undefined)) return undefined;
  // A malformed key or token becomes an empty string, which matches no real key.
  const key = unlessNoKey(() => unsealKeyOf(ref, secret)) ?? { unsealKey: conceal("") };
  if (secretText(secret, ref.rootToken) === undefined) return key;
  return { ...key, rootToken: unlessNoKey(() => rootTokenOf(ref, secret)) ?? conceal("") };
}

/**
 * Returns true if the copy contains the same keys as `live`. The comparison takes constant time, by using
 * HMACs with a throwaway key. The root tokens are compared only if both sides have one.
 */
export function sameGeneration(copy: Partial<Keys>, live: Keys): boolean {
  const key = randomBytes(32);
  const digest = (text: string) => createHmac("sha256", key).update(text).digest();
  const equal = (a: string, b: string) => timingSafeEqual(digest(a), digest(b));
  const token =
    copy.rootToken === undefined ||
    live.rootToken === undefined ||
    equal(reveal(copy.rootToken), reveal(live.rootToken));
  return equal(asHex(reveal(copy.unsealKey ?? "")), asHex(reveal(live.unsealKey))) && token;
}

/**
 * Returns a Secret manifest with these keys. If an existing Secret is given as `before`, its other fields are
 * preserved, and only the entries that it already has are replaced.
 */
export function manifestOf(
  before: SecretManifest | undefined,
  ref: KeySecretRef,
  namespace: string,
  keys: Keys,
): SecretManifest {
  const values: Readonly<Record<string, string>> = secretTexts(ref, keys);
  if (before === undefined)
    return {
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: ref.name, namespace },
      type: "Opaque",
      stringData: values,
    };
  const { sops: _sops, ...kept } = before;
  const filled = (of: Readonly<Record<string, unknown>>, encode: (text: string) => string) =>
    Object.fromEntries(
      Object.entries(of).map(([key, value]) => [
        key,
        values[key] === undefined ? value : encode(values[key]),
      ]),
    );
  return {
    ...kept,
    ...(before.data && { data: filled(before.data, (text) => Buffer.from(text).toString("base64")) }),
    ...(before.stringData && { stringData: filled(before.stringData, (text) => text) }),
  };
}

/**
 * Lists what is wrong with an encrypted Secret, without quoting its values. The list is empty if every value
 * is encrypted, the rules name every age recipient, and the authentication code is present.
 * @param rules the content of .sops.yaml.
 */
export function problemsOfEncrypted(secret: SecretManifest, ref: KeySecretRef, rules: string): string[] {
  const values = { ...secret.data, ...secret.stringData };
  const unencrypted = Object.entries(values).filter(([, value]) => !CIPHERTEXT.test(String(value)));
  const meta = (secret.sops ?? {}) as { age?: unknown; mac?: unknown; lastmodified?: unknown };
  const age = (Array.isArray(meta.age) ? meta.age : []) as { recipient?: unknown; enc?: unknown }[];
  const named = new Set(rules.match(RECIPIENT) ?? []);
  const unknownRecipients = age.filter(({ recipient }) => !named.has(String(recipient)));
  return [
    ...shareNames(ref).flatMap((name) => (values[name] === undefined ? [`no key "${name}"`] : [])),
    ...unencrypted.map(([key]) => `key "${key}" not encrypted`),
    ...(age.length === 0 ? ["no age recipient"] : []),
    ...unknownRecipients.map(
      ({ recipient }) => `a recipient that .sops.yaml does not name (${String(recipient).slice(0, 70)})`,
    ),
    ...(age.some(({ enc }) => !/^-----BEGIN AGE ENCRYPTED FILE-----\n/.test(String(enc)))
      ? ["a data key that is not encrypted in age's format"]
      : []),
    ...(CIPHERTEXT.test(String(meta.mac)) ? [] : ["no authentication code (sops.mac)"]),
    ...(Number.isNaN(Date.parse(String(meta.lastmodified))) ? ["no sops.lastmodified"] : []),
  ];
}

/**
 * Returns true if the text contains the unseal key, a key share or the root token, in plaintext, base64 or
 * hex.
 */
export function containsKey(text: string, { unsealKey, shares = [], rootToken }: Keys): boolean {
  // Search only for the keys. The object may have further fields, such as the Secret's resourceVersion, which
  // could appear in any text by chance.
  return [unsealKey, ...shares, ...(rootToken === undefined ? [] : [rootToken])]
    .map(reveal)
    .some((key) =>
      [key, Buffer.from(key).toString("base64").replace(/=+$/, ""), Buffer.from(key).toString("hex")].some(
        (form) => text.includes(form),
      ),
    );
}

/** Returns the age recipients for which the Secret is encrypted. */
export function recipientsOf(secret: SecretManifest): string[] {
  const { age } = (secret.sops ?? {}) as { age?: { recipient?: unknown }[] };
  return (Array.isArray(age) ? age : []).map(({ recipient }) => String(recipient));
}
