import type { MigrationConfig } from "../../../config/configSchema.ts";
import { keysIn, type Keys } from "../../../checkout/sopsSecret.ts";
import {
  readSopsKeyFile,
  dryRunSopsKeyFile,
  type SopsKeyPlace,
  type KeyCopyComparison,
} from "../../../checkout/sopsKeyFile.ts";
import type { KeySecretObject } from "../../../openbao/keys/keySecret.ts";
import { LandRefusal } from "../../../run/landRefusal.ts";
import { migrationMethod } from "../../../config/migrationMethod.ts";

/** The state of the encrypted copy of the key Secret in Git. It never includes the copy's content. */
export interface GitKeyView {
  readonly file: string;
  /** How the copy that is committed on the target branch compares with the keys in the cluster. */
  readonly copy: KeyCopyComparison["state"] | "faulty";
  /** What is wrong with a faulty copy. */
  readonly fault?: string;
  /**
   * The reason why new keys could not be written to Git, found by a test with placeholder keys. Tested only
   * if the migration method creates new keys.
   */
  readonly sinkProblem?: string;
}

/**
 * Compares the encrypted copy of the keys in Git with the key Secret. If the migration will initialise an
 * empty store and so create new keys, it also tests that a new copy can be written.
 * @param live the key Secret as the API server returned it
 * @throws Error if the key Secret has no keys, or if git cannot run
 */
export async function readGitKey(
  config: MigrationConfig,
  live: KeySecretObject | undefined,
): Promise<GitKeyView | undefined> {
  const { git, keySecret, namespace } = config;
  if (git?.keySecret === undefined) return undefined;
  const { checkout, branch, keySecret: file, push } = git;
  const place: SopsKeyPlace = { checkout, branch, file, namespace, secret: keySecret, push };
  const keys = keysIn(live ?? {}, keySecret);
  if (keys === undefined || (keys.rootToken === undefined && config.tokenFile === undefined))
    throw new Error("the live Secret has no keys to compare with");
  const { rootToken, ...unsealKey } = keys as Keys;
  const held = config.tokenFile === undefined ? { ...unsealKey, rootToken } : unsealKey;
  const copy = await orProblem(() => readSopsKeyFile(place, held));
  const sink = migrationMethod(config).makesNewKeys
    ? await orProblem(() => dryRunSopsKeyFile(place))
    : undefined;
  return {
    file,
    ...(typeof copy === "string" ? { copy: "faulty" as const, fault: copy } : { copy: copy.state }),
    ...(typeof sink === "string" && { sinkProblem: sink }),
  };
}

/** Runs `work`. If the checkout or sops refuses it, returns the refusal's message, which contains no key. */
async function orProblem<T>(work: () => Promise<T>): Promise<T | string> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof LandRefusal) return error.message;
    throw error;
  }
}
