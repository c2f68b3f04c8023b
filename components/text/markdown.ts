// Puts users' text into Markdown, where it must not become formatting, a link or HTML.
import { clean } from "./text.ts";

/** This is more than the longest path. */
const MAX_LENGTH = 4096;

/** Returns the text as a code span. Its delimiters have more backticks than any run of them in the text. */
export function markdownCode(text: string): string {
  const shown = clean(text, MAX_LENGTH);
  const longest = Math.max(0, ...(shown.match(/`+/g) ?? []).map(({ length }) => length));
  const delimiter = "`".repeat(longest + 1);
  // Markdown removes one space from each end.
  const space = /^[` ]|[` ]$/.test(shown) ? " " : "";
  return delimiter + space + shown + space + delimiter;
}

/** Escapes text that is not at the beginning of a line. */
export function markdownText(text: string): string {
  return clean(text, MAX_LENGTH).replace(/[\\`*_~[\]<>&|$]/g, "\\$&");
}
