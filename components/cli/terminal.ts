import { createInterface } from "node:readline";
import { Writable } from "node:stream";
import { parseArgs, styleText, type ParseArgsConfig } from "node:util";
import type { Paint } from "../gate/statusText";

export interface Command {
  readonly usage: string;
  /** @returns the exit code @throws Error with a message for the user */
  run(words: readonly string[]): Promise<number>;
}

/** The answer of a command, on standard output. */
export function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

/** What a command says beside its answer, on standard error. */
export function say(text: string): void {
  process.stderr.write(`${text}\n`);
}

/** Colours for a terminal; none for a pipe, or with NO_COLOR. */
export function paintFor(stream: NodeJS.WriteStream): Paint {
  const hasColours = stream.isTTY && stream.hasColors();
  return (tone, text) => (hasColours ? styleText(tone === "good" ? "green" : "red", text, { stream }) : text);
}

/** @throws Error with the usage, for a flag that is unknown or lacks its value */
export function parseWords<T extends ParseArgsConfig["options"]>(
  words: readonly string[],
  options: T,
  usage: string,
) {
  try {
    return parseArgs({ args: [...words], options, allowPositionals: true });
  } catch (cause) {
    throw new Error(`${(cause as Error).message.split(". ")[0]}.\n${usage}`, { cause });
  }
}

export interface Streams {
  readonly input: NodeJS.ReadableStream & { readonly isTTY?: boolean };
  readonly output: NodeJS.WritableStream;
}

const TERMINAL: Streams = { input: process.stdin, output: process.stderr };

/**
 * Asks on the terminal.
 * @param how `hidden` shows nothing of the answer
 * @returns undefined without a terminal, or if the user ends the question by Ctrl-C or Ctrl-D
 */
export function askUser(
  question: string,
  how: { readonly hidden: boolean },
  { input, output }: Streams = TERMINAL,
): Promise<string | undefined> {
  if (!input.isTTY) return Promise.resolve(undefined);
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  const shown = how.hidden ? nowhere : output;
  // With a terminal, readline itself shows each key that is typed, and nothing else does.
  const reader = createInterface({ input, output: shown, terminal: true, historySize: 0 });
  return new Promise((resolve) => {
    reader.once("close", () => {
      if (how.hidden) output.write("\n");
      resolve(undefined);
    });
    if (how.hidden) output.write(question);
    reader.question(how.hidden ? "" : question, (answer) => {
      resolve(answer);
      reader.close();
    });
  });
}

/** Asks a question whose usual answer is yes; false if nobody answers. */
export async function confirm(
  question: string,
  ask = (text: string) => askUser(text, { hidden: false }),
): Promise<boolean> {
  const answer = await ask(`${question} [Y/n] `);
  return answer !== undefined && /^(?:y|yes)?$/i.test(answer.trim());
}
