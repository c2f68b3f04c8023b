// A remedy is the program's advice to a user: sentences, commands and text to copy, in the order in which the
// user follows them.
import { commandLine, setConfig, type Command, type Place } from "./commands.ts";

/** Text to copy into a file, such as Helm values. It is printed line by line, and never wrapped. */
export interface Snippet {
  readonly snippet: readonly string[];
}

/**
 * One part of a remedy. A string contains whole sentences, and never a command: each command is a part of its
 * own.
 */
export type RemedyPart = string | Command | Snippet;

export type Remedy = string | readonly RemedyPart[];

/**
 * Returns a remedy that asks the user to set a config key to a value that only the user knows.
 * @param what describes the value, such as "the name of the Secret"
 */
export function askToSet(key: string, what: string): readonly RemedyPart[] {
  return [`Set the config key ${key}. In place of VALUE, type ${what}:`, setConfig({ [key]: "VALUE" })];
}

export function snippetOf(text: string): Snippet {
  return { snippet: text.trimEnd().split("\n") };
}

export function partsOf(remedy: Remedy): readonly RemedyPart[] {
  return typeof remedy === "string" ? [remedy] : remedy;
}

export function commandsOf(remedy: Remedy): readonly Command[] {
  return partsOf(remedy).filter((part) => typeof part !== "string" && "tool" in part);
}

/**
 * The remedy as lines of text. Commands and snippets are indented by two spaces.
 * @param wrap breaks a sentence into lines. @default each sentence stays on one line
 */
export function remedyLines(
  remedy: Remedy,
  place: Place,
  wrap: (sentence: string) => readonly string[] = (sentence) => [sentence],
): string[] {
  return partsOf(remedy).flatMap((part) => {
    if (typeof part === "string") return wrap(part);
    return ("tool" in part ? [commandLine(part, place)] : part.snippet).map((line) => `  ${line}`);
  });
}

/** The remedy as one text with line breaks, for an error's message or for JSON. */
export function remedyText(remedy: Remedy, place: Place): string {
  return remedyLines(remedy, place).join("\n");
}

/** Attaches a remedy to an error of any class. The message says what happened, and the remedy what to do about it. */
export function withRemedy<E extends Error>(error: E, remedy: Remedy): E & { readonly remedy: Remedy } {
  return Object.assign(error, { remedy });
}

/**
 * Returns the remedy that is attached to an error, or else to the error's cause. The result is empty if there
 * is none.
 */
export function remedyOf(error: unknown): readonly RemedyPart[] {
  if (!(error instanceof Error)) return [];
  return "remedy" in error ? partsOf((error.remedy ?? []) as Remedy) : remedyOf(error.cause);
}
