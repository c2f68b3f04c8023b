// Chooses the passphrase of a new stack, with at most one question.
import { randomBytes } from "node:crypto";
import { existsSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { isPassphraseExported, PASSPHRASE_VARIABLE, passphrasePath } from "../../config/savedPassphrase.ts";
import { prose } from "../../text/prose.ts";
import { savedPassphraseEnv, type PassphraseEnv, type Terminal } from "../passphrase.ts";
import { createIgnoredFolder } from "../../local/gitIgnore.ts";

/** A terminal that can also print. */
export interface InitTerminal extends Terminal {
  readonly isInteractive: boolean;
  show(text: string): void;
}

const PURPOSE = "Pulumi encrypts its state, which holds no key or token, with a passphrase.";
const CHOICE = "Press Enter to save a random one in this folder, so that no command asks for it.";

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
