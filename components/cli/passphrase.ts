import { readTextFile } from "../cluster/textFile";
import { stackFile } from "./stackFile";

/**
 * The environment variables that give Pulumi the passphrase for a stack's secrets: either directly, or as the
 * path of a file.
 */
const PASSPHRASE_VARIABLE = "PULUMI_CONFIG_PASSPHRASE";
const PASSPHRASE_FILE_VARIABLE = "PULUMI_CONFIG_PASSPHRASE_FILE";

/** What is needed to ask for a passphrase. */
export interface Terminal {
  /** The project's folder. */
  readonly folder: string;
  /** Asks without showing what is typed; undefined if nobody can answer. */
  askHidden(question: string): Promise<string | undefined>;
}

/**
 * Returns the environment variables that Pulumi needs to decrypt the stack's secrets, and asks for the
 * passphrase if necessary. The result is empty if the user has exported the passphrase, or if the stack has
 * none. Pulumi itself would ask at each of its commands, and cannot ask with `--non-interactive`.
 * @throws Error that explains what to export, if nobody can type the passphrase
 */
export async function passphraseFor(
  stack: string,
  terminal: Terminal,
  env: NodeJS.ProcessEnv = process.env,
): Promise<Readonly<Record<string, string>>> {
  if (
    env[PASSPHRASE_VARIABLE] !== undefined ||
    env[PASSPHRASE_FILE_VARIABLE] ||
    !hasPassphrase(terminal.folder, stack)
  )
    return {};
  const typed = await terminal.askHidden(`Passphrase of stack ${stack}: `);
  if (typed !== undefined) return { [PASSPHRASE_VARIABLE]: typed };
  throw new Error(
    `Nothing was done: stack ${stack} has a passphrase, and none was typed. Without a terminal, export one of these variables first:\n` +
      `  export ${PASSPHRASE_FILE_VARIABLE}=FILE   (or ${PASSPHRASE_VARIABLE})`,
  );
}

/**
 * Returns true if the stack uses a passphrase. Pulumi then stores the passphrase's salt in the stack's config
 * file.
 */
function hasPassphrase(folder: string, stack: string): boolean {
  try {
    return /^encryptionsalt\s*:/m.test(readTextFile(stackFile(folder, stack)));
  } catch {
    // The file cannot be read. Pulumi will report what is wrong with the stack.
    return false;
  }
}
