// Wraps and colours text for a terminal.
import wrapAnsi from "wrap-ansi";

export const COLUMNS = 80;

/** A function that colours text as good or bad, for output to a terminal. */
export type Paint = (tone: "good" | "bad", text: string) => string;

/**
 * Wraps sentences to `columns` characters. Do not use it for a command, because a line break would split the
 * command.
 */
export function prose(text: string, indent = "", columns = COLUMNS): string[] {
  return wrap(text, columns - indent.length).map((line) => indent + line);
}

/** Words of printable ASCII with single spaces between them. The width of such a text is its length. */
const PLAIN_WORDS = /^[!-~]+(?: [!-~]+)*$/;

/** wrap-ansi measures the whole line again for each word, so it only gets the texts that need measuring. */
function wrap(text: string, width: number): string[] {
  if (width < 1 || !PLAIN_WORDS.test(text)) return wrapAnsi(text, width).split("\n");
  return text.length <= width ? [text] : text.match(new RegExp(`\\S.{0,${width - 1}}(?= |$)|\\S+`, "g"))!;
}
