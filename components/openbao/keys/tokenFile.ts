import { resolve } from "node:path";
import { readSmallFile } from "../../local/textFile.ts";
import { NoKey, tokenInText } from "./keySecret.ts";
import { MAX_STORED_BYTES } from "./storedKeys.ts";
import { conceal, type Concealed } from "./concealed.ts";

/** No real token is longer than this. A longer value means that the wrong file was configured. */
const MAX_CHARACTERS = 8192;

/**
 * Reads the token from a file, which `bao login` has written or which has any format that storedKeys.ts
 * supports.
 * @param file a path that is absolute or relative to the user's project
 * @throws NoKey with the file's path, but never its content
 */
export function readTokenFile(file: string): Concealed {
  const path = resolve(file);
  let text: string;
  try {
    text = readSmallFile(path, MAX_STORED_BYTES);
  } catch (error) {
    throw new NoKey(
      `the token file "${path}" ${(error as Error).message}. Log in to OpenBao, which writes that file, or correct tokenFile`,
    );
  }
  const token = tokenInText(text);
  if (token.fault !== undefined) throw new NoKey(`the token file "${path}" ${token.fault}`);
  if (token.value.length > MAX_CHARACTERS)
    throw new NoKey(`the token file "${path}" is too long for a token`);
  return conceal(token.value);
}
