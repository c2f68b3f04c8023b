import type { MigrationConfig } from "../../config/configSchema.ts";
import {
  unlessNoKey,
  initOutputIn,
  keysInText,
  rootTokenOf,
  NoKey,
  secretText,
  shareNames,
  tokenInText,
  unsealKeyOf,
  type KeySecretObject,
} from "./keySecret.ts";
import { readKeyFile } from "./keyFile.ts";
import { keyFileView, type KeyFileView } from "./keyFileView.ts";
import { storedKeys } from "./storedKeys.ts";
import { keyBytes } from "./shamir.ts";
import { isProvenKey, isProvenMethod, newestProof } from "./unsealMethod.ts";
import { at, booleanAt, labelsAt, listAt, textAt } from "../../cluster/fields.ts";
import { reveal, type Concealed } from "./concealed.ts";
import type { StepRecords } from "../../cluster/stepRecords.ts";

/** Describes the format of a stored key or token. It never contains the key itself. */
export interface KeyShape {
  readonly present: boolean;
  /** What is wrong with the stored value. The message does not quote the value. */
  readonly fault?: string;
  /**
   * True if the value was base64-encoded once too often, so that decoding it gives a key or token that is
   * usable as it is.
   */
  readonly doubleBase64: boolean;
  /** The key's length in bytes after decoding from hex or base64, or 0 if it has neither encoding. */
  readonly decodedBytes: number;
  /** The number of key shares in the value. The output of `bao operator init` contains all shares. */
  readonly count: number;
}

export interface KeySecretView {
  readonly present: boolean;
  /** The Secret's UID and resourceVersion. They reveal a change of the Secret, but nothing about the key. */
  readonly version: string;
  readonly immutable: boolean;
  /** Changes with every write to the Secret. */
  readonly resourceVersion?: string;
  /** The format of the unseal key, or of each key share, by the name of its key in the Secret. */
  readonly unsealKeys: Readonly<Record<string, KeyShape>>;
  /** The reason why the key shares cannot belong to the same unseal key, if they cannot. */
  readonly sharesProblem?: string;
  /** The name of the Secret's key that contains the output of `bao operator init`, if there is one. */
  readonly initOutput?: string;
  /** True if the Secret itself contains a token, regardless of the config key `tokenFile`. */
  readonly hasToken: boolean;
  /**
   * The format of the root token. The token comes from `tokenFile` if the config sets that, or else from
   * the Secret, or else from `keyFile`.
   */
  readonly rootToken: KeyShape;
  /**
   * The Secret's field managers, such as "kustomize-controller". These are the tools that could overwrite it.
   */
  readonly managers: readonly string[];
  readonly owner?: string;
  readonly labels?: Readonly<Record<string, string>>;
  /** RFC 3339. */
  readonly createdAt?: string;
  /** The kind and name of the Secret's first owner reference, such as "SealedSecret openbao-unseal". */
  readonly ownedBy?: string;
  /** Set if the config key `keyFile` names a file, which then has the unseal key instead of the Secret. */
  readonly keyFile?: KeyFileView;
}

const ABSENT: KeyShape = { present: false, doubleBase64: false, decodedBytes: 0, count: 1 };

type Settings = Pick<MigrationConfig, "keySecret" | "keyFile" | "unseal">;

/**
 * Describes the key Secret without exposing its values.
 * @param token the token from a file, or the reason why it cannot be read. By default the Secret's token is
 * used.
 */
export function keySecretView(
  secret: KeySecretObject | undefined,
  { keySecret, keyFile }: Pick<Settings, "keySecret" | "keyFile">,
  token?: { readonly value: Concealed } | { readonly fault: string },
): KeySecretView {
  const object = secret && reveal(secret);
  const shapes = shareNames(keySecret).map((name) => [name, keyShape(secretText(object, name))] as const);
  const sharesProblem = shapes.every(([, { present, fault }]) => present && fault === undefined)
    ? keyIn(object, keySecret).fault
    : undefined;
  const initOutput = initOutputIn(secret);
  const managers = at(object, "metadata", "managedFields");
  const labels = labelsAt(object, "metadata", "labels");
  const [reference] = listAt(object, "metadata", "ownerReferences");
  return {
    present: object !== undefined,
    version: `${textAt(object, "metadata", "uid") ?? "?"}/${textAt(object, "metadata", "resourceVersion") ?? "?"}`,
    immutable: booleanAt(object, "immutable") === true,
    resourceVersion: textAt(object, "metadata", "resourceVersion"),
    unsealKeys: Object.fromEntries(shapes),
    ...(sharesProblem !== undefined && { sharesProblem }),
    ...(initOutput !== undefined && { initOutput }),
    hasToken: unlessNoKey(() => rootTokenOf(keySecret, object)) !== undefined,
    rootToken:
      token !== undefined && "fault" in token
        ? { ...ABSENT, fault: token.fault }
        : tokenShape(token === undefined ? secretText(object, keySecret.rootToken) : reveal(token.value)),
    managers: Array.isArray(managers)
      ? [...new Set(managers.slice(0, 100).map((one: unknown) => textAt(one, "manager") ?? "?"))].sort()
      : [],
    owner: labels["kustomize.toolkit.fluxcd.io/name"],
    labels,
    createdAt: textAt(object, "metadata", "creationTimestamp"),
    ...(reference !== undefined && { ownedBy: `${textAt(reference, "kind")} ${textAt(reference, "name")}` }),
    ...(keyFile !== undefined && { keyFile: keyFileView(keyFile) }),
  };
}

/**
 * The result of comparing the unseal key that step key-proof last verified with the key that is in the Secret
 * now.
 */
export interface KeyProofView {
  /** The time at which the key was verified (RFC 3339). */
  readonly provenAt: string;
  readonly sameKey: boolean;
}

/**
 * Compares the unseal key in the Secret or the key file with the key that step key-proof last verified.
 * Returns only the result, never the key. Returns undefined if the journal records no verification, or if
 * key holders have replaced a stored key or the reverse. The steps then test the key before they stop a server.
 */
export function keyProofView(
  secret: KeySecretObject | undefined,
  { keySecret, keyFile, unseal }: Settings,
  records: StepRecords,
): KeyProofView | undefined {
  const proof = newestProof(records);
  if (typeof proof?.observed.store !== "string") return undefined;
  const { time, observed } = proof;
  const isSameMethod = isProvenMethod(observed, unseal);
  if (isSameMethod === false) return undefined;
  const { unsealKey } =
    keyFile === undefined ? keyIn(secret, keySecret) : (unlessNoKey(() => readKeyFile(keyFile)) ?? {});
  return { provenAt: time, sameKey: isSameMethod ?? isProvenKey(observed, unsealKey) };
}

/**
 * Returns the unseal key, or the reason why the Secret has none. The key is only compared in memory, and
 * never becomes part of the cluster state.
 */
function keyIn(
  secret: unknown,
  ref: MigrationConfig["keySecret"],
): { readonly unsealKey?: Concealed; readonly fault?: string } {
  try {
    return unsealKeyOf(ref, secret);
  } catch (error) {
    if (error instanceof NoKey) return { fault: error.message };
    throw error;
  }
}

function keyShape(text: string | undefined): KeyShape {
  if (text === undefined) return ABSENT;
  const keys = keysInText(text);
  if (keys.fault !== undefined) return { ...ABSENT, present: true, fault: keys.fault };
  const [first = ""] = keys.value;
  const inner = decodedOnce(first);
  const doubleBase64 = (keyBytes(inner)?.length ?? 0) >= 16 || storedKeys(inner) !== undefined;
  return {
    present: true,
    doubleBase64,
    decodedBytes: keyBytes(first)?.length ?? 0,
    count: keys.value.length,
  };
}

function tokenShape(text: string | undefined): KeyShape {
  if (text === undefined) return ABSENT;
  const token = tokenInText(text);
  if (token.fault !== undefined) return { ...ABSENT, present: true, fault: token.fault };
  const inner = decodedOnce(token.value);
  const doubleBase64 = /^(?:s|b|hvs|sbr)\.[\x21-\x7e]{8,}$/.test(inner) || storedKeys(inner) !== undefined;
  return { ...ABSENT, present: true, doubleBase64 };
}

function decodedOnce(text: string): string {
  return isBase64(text) ? Buffer.from(text, "base64").toString("utf8").trim() : "";
}

function isBase64(text: string): boolean {
  return (
    text.length > 0 && text.length <= 4096 && text.length % 4 === 0 && /^[A-Za-z0-9+/]+={0,2}$/.test(text)
  );
}
