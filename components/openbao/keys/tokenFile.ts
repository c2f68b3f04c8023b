import { resolve } from "node:path";
import { readTextFile } from "../../cluster/textFile";
import { NoKey, tokenInText } from "./keySecret";

/** No token is longer; a file that is was named by mistake. */
const MAX_CHARACTERS = 8192;

/**
 * The token in a file, as `bao login` writes it or in any form of storedKeys.ts.
 * @param file relative to the user's project, or absolute
 * @throws NoKey that names the file, never what is in it
 */
export function readTokenFile(file: string): string {
  const path = resolve(file);
  let text: string;
  try {
    text = readTextFile(path);
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code;
    const why = code === "ENOENT" ? "does not exist" : `cannot be read (${code ?? "unknown error"})`;
    throw new NoKey(
      `the token file "${path}" ${why}. Log in to OpenBao, which writes that file, or correct tokenFile`,
    );
  }
  const token = tokenInText(text);
  if (token.fault !== undefined) throw new NoKey(`the token file "${path}" ${token.fault}`);
  if (token.value.length > MAX_CHARACTERS)
    throw new NoKey(`the token file "${path}" is too long for a token`);
  return token.value;
}
