// Chooses the passphrase of a new stack, with at most one question.
import { randomBytes } from "node:crypto";
import { existsSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { quoteForShell } from "../../config/commands";
import {
  isPassphraseExported,
  PASSPHRASE_FILE_VARIABLE,
  PASSPHRASE_VARIABLE,
  passphrasePath,
} from "../../config/savedPassphrase";
import { prose } from "../../gate/statusText";
import { savedPassphraseEnv, type PassphraseEnv, type Terminal } from "../passphrase";
import { createIgnoredFolder } from "../../cluster/gitIgnore";

/** A terminal that can also print. */
export interface InitTerminal extends Terminal {
  readonly isInteractive: boolean;
  show(text: string): void;
}

const PURPOSE =
  "Pulumi needs a passphrase to encrypt the stack's state. Here it only protects a copy of your server's config. The stack holds no unseal key and no root token.";
const CHOICE =
  "Press Enter to save a random passphrase in this folder, so that no command asks for it. Or type your own, which each stage and rollback asks for once.";

/**
 * Returns the environment variables with which Pulumi creates the stack without asking. An exported passphrase
 * comes first, then one that was saved earlier.
 * @param save true to generate and save a passphrase without asking (--save-passphrase)
 * @returns undefined if nobody answers
 */
export async function chooseNewPassphrase(
  stack: string,
  save: boolean,
  terminal: InitTerminal,
  env: NodeJS.ProcessEnv = process.env,
): Promise<PassphraseEnv | undefined> {
  const { folder } = terminal;
  const say = (...sentences: readonly string[]): void =>
    terminal.show(sentences.flatMap((text) => prose(text)).join("\n"));
  if (isPassphraseExported(env)) {
    if (save) say("You have exported a passphrase, so --save-passphrase is ignored.");
    return {};
  }
  const file = join(folder, passphrasePath(stack));
  if (existsSync(file)) return savedPassphraseEnv(folder, stack);
  if (!save && !terminal.isInteractive) return undefined;
  say("", PURPOSE, ...(save ? [] : [CHOICE]));
  const typed = save ? "" : await terminal.askHidden(`New passphrase of stack ${stack} (or Enter): `);
  if (typed === undefined) return undefined;
  if (typed !== "") return { [PASSPHRASE_VARIABLE]: typed };
  createIgnoredFolder(dirname(file));
  writeFileSync(file, `${randomBytes(32).toString("base64url")}\n`, { mode: 0o600, flag: "wx", flush: true });
  return savedPassphraseEnv(folder, stack);
}

/** Returns the lines that say where the passphrase is saved, and how to use it with Pulumi's own commands. */
export function savedPassphraseLines(stack: string): string[] {
  const path = passphrasePath(stack);
  return [
    ...prose(
      `The passphrase is in ${path}. Only you can read that file, and Git ignores it. Only if you run a preview or an update with Pulumi directly, first type:`,
    ),
    `  export ${PASSPHRASE_FILE_VARIABLE}=${quoteForShell(path)}`,
  ];
}
