import type { JournalEntry } from "../../cluster/journal";
import type { MigrationConfig } from "../../config/configSchema";
import {
  ifThere,
  initOutputIn,
  keysInText,
  rootTokenOf,
  NoKey,
  secretText,
  shareNames,
  tokenInText,
  unsealKeyOf,
} from "../../openbao/keys/keySecret";
import { storedKeys } from "../../openbao/keys/storedKeys";
import { keyBytes } from "../../openbao/keys/shamir";
import { isProvenKey, isProvenMethod, newestProof } from "../../openbao/keys/unsealMethod";
import { at, booleanAt, labelsAt, listAt, textAt } from "../../cluster/fields";

/** How a stored key looks, in words and counts; never the key. */
export interface KeyShape {
  readonly present: boolean;
  /** What is wrong with it, in words that do not hold it. */
  readonly fault?: string;
  /** True when the value is base64 of what is itself plain base64 or hex of a key: encoded once too often. */
  readonly doubleBase64: boolean;
  /** Bytes once decoded from hex or base64; 0 when it is neither. */
  readonly decodedBytes: number;
  /** Key shares in it: what `bao operator init` printed has all of them. */
  readonly count: number;
}

export interface KeySecretView {
  readonly present: boolean;
  /** Uid and resourceVersion: tells a change, and nothing of the key. */
  readonly version: string;
  readonly immutable: boolean;
  /** Changes with every write to the Secret. */
  readonly resourceVersion?: string;
  /** By their names in the Secret: the unseal key, or its key shares. */
  readonly unsealKeys: Readonly<Record<string, KeyShape>>;
  /** Why the key shares cannot be of one key. */
  readonly sharesProblem?: string;
  /** Name of a key of the Secret that holds what `bao operator init` printed. */
  readonly initOutput?: string;
  /** True when the Secret itself has a token, whatever the config's file has. */
  readonly hasToken: boolean;
  /** Of the Secret; or of the config's file, where that names one. */
  readonly rootToken: KeyShape;
  /** Managers of the Secret's fields, such as "kustomize-controller": who could overwrite it. */
  readonly managers: readonly string[];
  readonly owner?: string;
  /** Kind and name of its first owner reference, such as "SealedSecret openbao-unseal". */
  readonly ownedBy?: string;
}

const ABSENT: KeyShape = { present: false, doubleBase64: false, decodedBytes: 0, count: 1 };

type Settings = Pick<MigrationConfig, "keySecret" | "unseal">;

/** @param token of the config's file, or why there is none. @default the Secret's */
export function keySecretView(
  object: unknown,
  { keySecret }: Pick<Settings, "keySecret">,
  token?: { readonly text: string } | { readonly fault: string },
): KeySecretView {
  const shapes = shareNames(keySecret).map((name) => [name, keyShape(secretText(object, name))] as const);
  const sharesProblem = shapes.every(([, { present, fault }]) => present && fault === undefined)
    ? keyIn(object, keySecret).fault
    : undefined;
  const initOutput = initOutputIn(object);
  const managers = at(object, "metadata", "managedFields");
  const [reference] = listAt(object, "metadata", "ownerReferences");
  return {
    present: object !== undefined,
    version: `${textAt(object, "metadata", "uid") ?? "?"}/${textAt(object, "metadata", "resourceVersion") ?? "?"}`,
    immutable: booleanAt(object, "immutable") === true,
    resourceVersion: textAt(object, "metadata", "resourceVersion"),
    unsealKeys: Object.fromEntries(shapes),
    ...(sharesProblem !== undefined && { sharesProblem }),
    ...(initOutput !== undefined && { initOutput }),
    hasToken: ifThere(() => rootTokenOf(keySecret, object)) !== undefined,
    rootToken:
      token !== undefined && "fault" in token
        ? { ...ABSENT, fault: token.fault }
        : tokenShape(token?.text ?? secretText(object, keySecret.rootToken)),
    managers: Array.isArray(managers)
      ? [...new Set(managers.slice(0, 100).map((one: unknown) => textAt(one, "manager") ?? "?"))].sort()
      : [],
    owner: labelsAt(object, "metadata", "labels")["kustomize.toolkit.fluxcd.io/name"],
    ...(reference !== undefined && { ownedBy: `${textAt(reference, "kind")} ${textAt(reference, "name")}` }),
  };
}

/** The newest proof of step key-proof, compared with the key that the Secret holds now. */
export interface KeyProofView {
  /** RFC 3339. */
  readonly provenAt: string;
  readonly sameKey: boolean;
}

/** Undefined when the journal has no proof. Only the verdict leaves this function. */
export function keyProofView(
  secret: unknown,
  { keySecret, unseal }: Settings,
  journal: readonly JournalEntry[],
): KeyProofView | undefined {
  const proof = newestProof(journal);
  if (typeof proof?.observed.store !== "string") return undefined;
  const { time, observed } = proof;
  const { unsealKey } = keyIn(secret, keySecret);
  return { provenAt: time, sameKey: isProvenMethod(observed, unseal) ?? isProvenKey(observed, unsealKey) };
}

/** The unseal key for a comparison in memory, or why there is none. It goes into no snapshot. */
function keyIn(
  secret: unknown,
  ref: MigrationConfig["keySecret"],
): { readonly unsealKey?: string; readonly fault?: string } {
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
