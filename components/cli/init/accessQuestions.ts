// Asks at a terminal for the files that give the program access to OpenBao.
import { prose } from "../../text/prose.ts";
import { readTokenFile } from "../../openbao/keys/tokenFile.ts";
import { DIALOGUE, print, type Dialogue } from "../terminal.ts";
import type { Discovered } from "./discover.ts";
import { absolutePath } from "./project.ts";
import { chooseUnsealMethod, type Answers } from "./stackText.ts";
import { assertEnoughShares, inspectKeyFile } from "./keyFileFlag.ts";
import { docsPath } from "../../config/commands.ts";

/** How often the user is asked for the path of a file. */
const TRIES = 3;
const UNUSABLE = "That cannot be used:";
/** This message does not repeat the user's input, because the user may have typed the token itself. */
export const NO_TOKEN_FILE =
  "No token can be read from that file. Give the path of a file that contains the token, never the token itself.";

/**
 * Returns the absolute path of the file that the user typed, or undefined if no token can be read from it.
 */
export function resolveTokenFile(typed: string): string | undefined {
  const file = absolutePath(typed);
  try {
    readTokenFile(file);
    return file;
  } catch {
    return undefined;
  }
}

/** Returns true if key holders would be asked only because no Secret has the key shares. */
export function mayHaveKeyFile(found: Discovered, given: Answers): boolean {
  return given.unseal === undefined && chooseUnsealMethod(found, given) === "people";
}

export async function askForKeyFile(found: Discovered, given: Answers, io: Dialogue): Promise<Answers> {
  if (!mayHaveKeyFile(found, given)) return given;
  io.show("\nIf you have the key shares in a file, the program unseals the servers with it.");
  for (let triesLeft = TRIES; triesLeft > 0; triesLeft--) {
    const typed = (await io.ask("Path of that file (Enter = key holders type their shares): "))?.trim();
    if (!typed) return given;
    try {
      const answers = { ...given, keyFile: inspectKeyFile(typed, UNUSABLE) };
      assertEnoughShares(found, answers, UNUSABLE);
      return answers;
    } catch (error) {
      io.show(prose((error as Error).message).join("\n"));
    }
  }
  throw new Error("Nothing was written, because no usable key file was named.");
}

/** Returns true if neither the user's answers nor a Secret provide an OpenBao token. */
export function lacksToken({ keySecret }: Discovered, given: Answers): boolean {
  return (
    given.tokenFile === undefined &&
    given.keyFile?.hasRootToken !== true &&
    keySecret?.rootToken === undefined
  );
}

/** Says how to get the token. A server that has initialised itself has revoked its root token, and has no recovery keys. */
export function tokenLines({ hasInitializeBlocks }: Discovered): string[] {
  const logIn = hasInitializeBlocks
    ? "This server has initialised itself, so it has no root token. Log in as an administrator with the auth method that its initialize blocks have enabled"
    : "Log in as an administrator";
  return prose(
    `The program compares OpenBao's content before and after the migration. For that it needs an OpenBao token that is valid for at least two hours. ${logIn}, create a token with the two commands in ${docsPath("security.md#the-token")}, and save it in a file outside this folder.`,
  );
}

export async function askForTokenFile(found: Discovered, given: Answers): Promise<Answers> {
  if (!lacksToken(found, given) || !process.stdin.isTTY) return given;
  print(["", ...tokenLines(found)].join("\n"));
  for (let triesLeft = TRIES; triesLeft > 0; triesLeft--) {
    const typed = (await DIALOGUE.ask("Path of the token file (press Enter to set it later): "))?.trim();
    if (!typed) break;
    const tokenFile = resolveTokenFile(typed);
    if (tokenFile !== undefined) return { ...given, tokenFile };
    print(NO_TOKEN_FILE);
  }
  return given;
}
