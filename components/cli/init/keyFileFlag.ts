// Validates the file of `init --key-file`, before anything is written.
import { keyFilePath } from "../../config/keyConfig.ts";
import { readKeyFile } from "../../openbao/keys/keyFile.ts";
import { amount } from "../../text/text.ts";
import type { Discovered } from "./discover.ts";
import { chooseUnsealMethod, type Answers, type KeyFileAnswer } from "./stackText.ts";
import { absolutePath } from "./project.ts";

const REFUSED = "Nothing was written. --key-file:";
const EXPECTED =
  "Give the path of a file with the output of bao operator init, or with one key share on each line.";

/**
 * Reads the key file, and returns what `init` needs to know about it, without its keys.
 * @param refused the words with which an error begins
 * @throws Error if the file has no usable key shares
 */
export function inspectKeyFile(typed: string, refused: string = REFUSED): KeyFileAnswer {
  const path = absolutePath(typed);
  // This message does not repeat the user's input, because the user may have typed a key share.
  if (![typed, path].every((text) => keyFilePath.safeParse(text).success))
    throw new Error(`${refused} the value is not a path. ${EXPECTED}`);
  try {
    const { shares, rootToken } = readKeyFile(path);
    return { path, shares: shares.length, hasRootToken: rootToken !== undefined };
  } catch (cause) {
    throw new Error(`${refused} ${(cause as Error).message}. ${EXPECTED}`, { cause });
  }
}

/** @throws Error if the key file has fewer key shares than the server needs to unseal */
export function assertEnoughShares(found: Discovered, given: Answers, refused: string = REFUSED): void {
  const [{ seal }, { keyFile }] = [found, given];
  if (keyFile === undefined || seal === undefined || chooseUnsealMethod(found, given) === "itself") return;
  if (keyFile.shares < seal.threshold)
    throw new Error(
      `${refused} the file has ${amount(keyFile.shares, "key share")}, but the server needs ${seal.threshold}. Add the missing shares. If other people have them, name no key file.`,
    );
}
