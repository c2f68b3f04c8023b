// Obtains the passphrase of an existing stack, once for all Pulumi commands of a run.
import { createDecipheriv, pbkdf2Sync } from "node:crypto";
import { resolve } from "node:path";
import { readTextFile } from "../local/textFile.ts";
import { docsPath } from "../config/commands.ts";
import {
  isPassphraseExported,
  PASSPHRASE_FILE_VARIABLE,
  PASSPHRASE_VARIABLE,
  passphrasePath,
  usesSavedPassphrase,
} from "../config/savedPassphrase.ts";
import { readStackFile } from "./stackFile.ts";

/** The environment variables that give Pulumi a passphrase. Empty if Pulumi needs none from this program. */
export type PassphraseEnv = Readonly<Record<string, string>>;

/** What is needed to ask for a passphrase. */
export interface Terminal {
  /** The project's folder. */
  readonly folder: string;
  /** Asks without showing what is typed; undefined if nobody can answer. */
  askHidden(question: string): Promise<string | undefined>;
}

/**
 * Returns the environment variables that Pulumi needs to decrypt the stack's secrets, and asks for the
 * passphrase unless `init` has saved it. The result is empty if the user has exported the passphrase, or if
 * the stack has none. Pulumi itself would ask at each of its commands, and cannot ask with `--non-interactive`.
 * @throws Error if the passphrase is wrong, or if nobody can type it
 */
export async function passphraseFor(
  stack: string,
  terminal: Terminal,
  env: NodeJS.ProcessEnv = process.env,
): Promise<PassphraseEnv> {
  const { folder } = terminal;
  const salt = readEncryptionSalt(folder, stack);
  if (isPassphraseExported(env) || salt === undefined) return {};
  if (usesSavedPassphrase(folder, stack, env)) {
    const path = passphrasePath(stack);
    if (!isWrongPassphrase(readTextFile(resolve(folder, path)).trim(), salt))
      return savedPassphraseEnv(folder, stack);
    throw new Error(
      `Nothing was done: ${path} does not contain the passphrase of stack ${stack}.\n` +
        "Put the passphrase into that file, or delete the file to be asked for it.",
    );
  }
  const typed = await terminal.askHidden(`Passphrase of stack ${stack}: `);
  if (typed === undefined)
    throw new Error(
      `Nothing was done: stack ${stack} has a passphrase, and none was typed. Without a terminal, export one of these variables first:\n` +
        `  export ${PASSPHRASE_FILE_VARIABLE}=FILE   (or ${PASSPHRASE_VARIABLE})`,
    );
  if (isWrongPassphrase(typed, salt))
    throw new Error(
      `Nothing was done: that is not the passphrase of stack ${stack}.\n` +
        "Run the command again, and type the passphrase that you chose for the stack.\n" +
        "It is not an OpenBao key or token. If it is lost, the migration can continue:\n" +
        `  ${docsPath("troubleshooting.md#pulumi-does-not-run")}`,
    );
  return { [PASSPHRASE_VARIABLE]: typed };
}

/** Returns the variable that makes Pulumi read the stack's saved passphrase. */
export function savedPassphraseEnv(folder: string, stack: string): PassphraseEnv {
  return { [PASSPHRASE_FILE_VARIABLE]: resolve(folder, passphrasePath(stack)) };
}

/** Returns `encryptionsalt` from the stack's config file. Pulumi writes it if the stack uses a passphrase. */
function readEncryptionSalt(folder: string, stack: string): string | undefined {
  try {
    return /^encryptionsalt\s*:(.*)/m.exec(readStackFile(folder, stack))?.[1]?.trim();
  } catch {
    // The file cannot be read. Pulumi will report what is wrong with the stack.
    return undefined;
  }
}

/** Version 1 of `encryptionsalt`: the salt, and then a nonce and a known word that is encrypted with AES-GCM. */
const SALT_V1 = /^v1:([\w+/=]+):v1:([\w+/]{16}):([\w+/=]{24,})$/;
const PBKDF2_ROUNDS = 1_000_000;
const TAG_BYTES = 16;

/** Tests a passphrase as Pulumi does. With an unknown format, the test is left to Pulumi. */
function isWrongPassphrase(passphrase: string, encryptionSalt: string): boolean {
  const parts = SALT_V1.exec(encryptionSalt)?.slice(1) ?? [];
  const [salt, nonce, encrypted] = parts.map((part) => Buffer.from(part, "base64"));
  if (salt === undefined || nonce === undefined || encrypted === undefined) return false;
  const key = pbkdf2Sync(passphrase, salt, PBKDF2_ROUNDS, 32, "sha256");
  try {
    const decipher = createDecipheriv("aes-256-gcm", key, nonce).setAuthTag(encrypted.subarray(-TAG_BYTES));
    decipher.update(encrypted.subarray(0, -TAG_BYTES));
    decipher.final();
    return false;
  } catch {
    return true;
  }
}
