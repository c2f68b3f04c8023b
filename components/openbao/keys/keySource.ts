// Decides where the unseal key and the token are read from: the key Secret, or files on this machine.
import type { KubeReader } from "../../cluster/kubeClient.ts";
import { describeKeyFile, readKeyFile, readKeyFileToken } from "./keyFile.ts";
import { NoKey, readRootToken, readUnsealKey, type KeySecretRef, type UnsealKey } from "./keySecret.ts";
import { readTokenFile } from "./tokenFile.ts";
import type { Concealed } from "./concealed.ts";
import { NoToken } from "./tokenProblem.ts";
import { removeConfig, setConfig } from "../../config/commands.ts";
import type { RemedyPart } from "../../config/remedy.ts";

/** The part of the config, or of a step's input, that says where the keys are. */
export interface KeySource {
  readonly namespace: string;
  readonly keySecret: KeySecretRef;
  readonly keyFile?: string | undefined;
  readonly tokenFile?: string | undefined;
}

/**
 * Reads the unseal key from the key file if there is one, and otherwise from the key Secret.
 * @throws NoKey
 */
export async function readKeys(kube: KubeReader, source: KeySource): Promise<UnsealKey> {
  if (source.keyFile === undefined) return await readUnsealKey(kube, source.namespace, source.keySecret);
  const { unsealKey, shares, names } = readKeyFile(source.keyFile);
  return { unsealKey, shares, names };
}

/**
 * Reads the token from `tokenFile`, or else from the key Secret, or else from the key file. The key file
 * comes last, because the initial root token in it is often revoked.
 * @throws NoToken
 */
export async function readToken(kube: KubeReader, source: KeySource): Promise<Concealed> {
  try {
    return await findToken(kube, source);
  } catch (error) {
    if (!(error instanceof NoKey)) throw error;
    const hasNoFile = (source.tokenFile ?? source.keyFile) === undefined;
    throw new NoToken(`${hasNoFile ? "the config key tokenFile is not set, and " : ""}${error.message}`);
  }
}

async function findToken(kube: KubeReader, source: KeySource): Promise<Concealed> {
  if (source.tokenFile !== undefined) return readTokenFile(source.tokenFile);
  try {
    return await readRootToken(kube, source.namespace, source.keySecret);
  } catch (error) {
    if (!(error instanceof NoKey) || source.keyFile === undefined) throw error;
    return requireKeyFileToken(source.keyFile);
  }
}

/**
 * Reads the token from the key file, when neither `tokenFile` nor the key Secret provides one.
 * @throws NoKey
 */
export function requireKeyFileToken(keyFile: string): Concealed {
  const token = readKeyFileToken(keyFile);
  if (token !== undefined) return token;
  throw new NoKey(
    `${describeKeyFile(keyFile)} contains no root token, and the config key tokenFile is not set`,
  );
}

/** Names the place of the unseal key for a message, such as `Secret "openbao-unseal"`. */
export function keyPlace({ keySecret, keyFile }: Pick<KeySource, "keySecret" | "keyFile">): string {
  return keyFile === undefined ? `Secret "${keySecret.name}"` : describeKeyFile(keyFile);
}

/** Returns the word for the place of the unseal key, for phrases such as "that Secret" and "the key file". */
export function keyPlaceNoun({ keyFile }: Pick<KeySource, "keyFile">): "Secret" | "file" {
  return keyFile === undefined ? "Secret" : "file";
}

/** Returns the advice for a key that does not unseal this store. It may be the only key of another one. */
export function addRightKey({ keyFile }: Pick<KeySource, "keyFile">): string {
  const where =
    keyFile === undefined
      ? "under a new name in that Secret, and put that name into the config key keySecret.unsealKey"
      : "in a new file, and put its path into the config key keyFile";
  return `Do not overwrite that key, because another store may need it. Save the right key ${where}`;
}

/** The first advice if a Secret has to get its key back, because hooks and other tools read it under that name. */
export const SAVE_PRESENT_KEY =
  "First save a copy of any key that is there now, because another store may need it.";

/** Returns the advice for somebody who cannot supply the stored key. */
export function useKeyHolders({ keyFile }: Pick<KeySource, "keyFile">): readonly RemedyPart[] {
  return [
    "To let key holders type their key shares instead:",
    ...(keyFile === undefined ? [] : [removeConfig("keyFile")]),
    setConfig({ unseal: "people" }),
  ];
}
