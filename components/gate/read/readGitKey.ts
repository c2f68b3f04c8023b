import type { MigrationConfig } from "../../config/configSchema";
import { keysIn, type Keys, type SecretManifest } from "../../checkout/sopsSecret";
import { readSopsKeyFile, tryKeySink, type SopsKeyPlace, type SeenCopy } from "../../checkout/sopsKeyFile";
import { LandRefusal } from "../../run/landRefusal";
import { dataPath } from "../../config/dataPath";

/** The encrypted copy of the key Secret in Git; never its content. */
export interface GitKeyView {
  readonly file: string;
  /** Against the live keys, as committed on the branch to land on. */
  readonly copy: SeenCopy["state"] | "faulty";
  /** What is wrong with a faulty copy. */
  readonly fault?: string;
  /** Only where new keys will be made: why they could not be written, found with placeholders. */
  readonly sinkProblem?: string;
}

/**
 * Looks at the copy that the config names, and tries the way to write one where a reseed will need it.
 * @param live the key Secret as the API server gave it.
 * @throws Error when the live keys are not there, or git cannot run.
 */
export async function readGitKey(config: MigrationConfig, live: unknown): Promise<GitKeyView | undefined> {
  const { git, keySecret, namespace } = config;
  if (git?.keySecret === undefined) return undefined;
  const { checkout, branch, keySecret: file, push } = git;
  const place: SopsKeyPlace = { checkout, branch, file, namespace, secret: keySecret, push };
  const keys = keysIn((live ?? {}) as SecretManifest, keySecret);
  if (keys === undefined || (keys.rootToken === undefined && config.tokenFile === undefined))
    throw new Error("the live Secret has no keys to compare with");
  const { rootToken, ...unsealKey } = keys as Keys;
  const held = config.tokenFile === undefined ? { ...unsealKey, rootToken } : unsealKey;
  const copy = await orProblem(() => readSopsKeyFile(place, held));
  const sink = dataPath(config).makesNewKeys ? await orProblem(() => tryKeySink(place)) : undefined;
  return {
    file,
    ...(typeof copy === "string" ? { copy: "faulty" as const, fault: copy } : { copy: copy.state }),
    ...(typeof sink === "string" && { sinkProblem: sink }),
  };
}

/** What the checkout or sops refused, in words without a key. */
async function orProblem<T>(work: () => Promise<T>): Promise<T | string> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof LandRefusal) return error.message;
    throw error;
  }
}
