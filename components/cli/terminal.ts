import { createInterface } from "node:readline";
import { Writable } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import { parseArgs, styleText, type ParseArgsConfig } from "node:util";
import type { Paint } from "../text/prose.ts";

export interface Command {
  /** The text of `--help`, which is also the command's section in docs/commands.md. */
  readonly usage: string;
  /** The options that `run` parses. A test requires that `usage` describes exactly these. */
  readonly options: NonNullable<ParseArgsConfig["options"]>;
  /**
   * Runs the command with its arguments.
   * @returns the exit code
   * @throws Error with a message for the user
   */
  run(args: readonly string[]): Promise<number>;
}

/** Prints a command's result on standard output. */
export function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

/** Prints an error or other side message on standard error. */
export function printError(text: string): void {
  process.stderr.write(`${text}\n`);
}

/** Returns a function that colours text if the stream is a terminal with colours. NO_COLOR and FORCE_COLOR override that. */
export function paintFor(stream: NodeJS.WriteStream): Paint {
  return (tone, text) => styleText(tone === "good" ? "green" : "red", text, { stream });
}

/**
 * Parses a command's flags and positional arguments.
 * @throws Error with the usage text, if a flag is unknown or lacks its value
 */
export function parseArguments<T extends ParseArgsConfig["options"]>(
  args: readonly string[],
  options: T,
  usage: string,
) {
  try {
    return parseArgs({ args: [...args], options, allowPositionals: true });
  } catch (cause) {
    throw new Error(`${(cause as Error).message.split(". ")[0]}.\n${usage}`, { cause });
  }
}

export interface Streams {
  readonly input: NodeJS.ReadableStream & { readonly isTTY?: boolean };
  readonly output: NodeJS.WritableStream;
}

const TERMINAL: Streams = { input: process.stdin, output: process.stderr };

/** The exit code after Ctrl-C, as a shell reports it. */
export const INTERRUPTED = 130;

/** Ends the command, because the user has pressed Ctrl-C at a question or in a rehearsal. */
export class Interrupted extends Error {
  constructor(what: string = "Interrupted before the answer.") {
    super(`${what} To be asked again, run the same command.`);
  }
}

/**
 * Asks the user a question on the terminal.
 * @param how with `hidden`, the answer is not shown while it is typed. `signal` withdraws the question.
 * @returns the answer; undefined if there is no terminal, or if the user presses Ctrl-D
 * @throws Interrupted if the user presses Ctrl-C
 */
export function askUser(
  question: string,
  how: { readonly hidden: boolean; readonly signal?: AbortSignal },
  { input, output }: Streams = TERMINAL,
): Promise<string | undefined> {
  if (!input.isTTY || how.signal?.aborted === true) return Promise.resolve(undefined);
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() });
  const shown = how.hidden ? nowhere : output;
  // In terminal mode, only readline echoes the typed keys. Discarding its output therefore hides the answer.
  const reader = createInterface({
    input,
    output: shown,
    terminal: true,
    historySize: 0,
    signal: how.signal,
  });
  return new Promise((resolve, reject) => {
    let hasEndedLine = false;
    reader.once("SIGINT", () => {
      reject(new Interrupted());
      reader.close();
    });
    // A terminal that has closed can be neither read nor reset.
    reader.on("error", () => resolve(undefined));
    reader.once("close", () => {
      if (!hasEndedLine) output.write("\n");
      resolve(undefined);
    });
    if (how.hidden) output.write(question);
    reader.question(how.hidden ? "" : question, (answer) => {
      hasEndedLine = !how.hidden;
      resolve(answer);
      reader.close();
    });
  });
}

export interface Dialogue {
  readonly show: (text: string) => void;
  /** Returns undefined if nobody answers. */
  readonly ask: (question: string) => Promise<string | undefined>;
}

export const DIALOGUE: Dialogue = { show: print, ask: (question) => askUser(question, { hidden: false }) };

/** Discards what the user has typed while nothing was asked, so that it cannot answer the next question. */
export async function discardTypedAhead({ input }: Streams = TERMINAL): Promise<void> {
  if (!input.isTTY) return;
  // Terminal mode also delivers a line that has no Enter yet. Ctrl-C then arrives as a key, not as a signal.
  const reader = createInterface({ input, terminal: true, historySize: 0 });
  reader.on("error", () => undefined);
  reader.once("SIGINT", () => process.kill(process.pid, "SIGINT"));
  // The event loop reads the pending input between these two turns.
  await nextTurn();
  await nextTurn();
  reader.close();
}

/** Asks a yes-or-no question whose default is yes. Returns false if nobody answers. */
export async function confirm(question: string, ask = DIALOGUE.ask): Promise<boolean> {
  const answer = await ask(`${question} [Y/n] `);
  return answer !== undefined && /^(?:y|yes)?$/i.test(answer.trim());
}
