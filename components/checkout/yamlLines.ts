import { isCollection, isPair, isScalar, type Node, type YAMLMap, type YAMLSeq } from "yaml";
import { start } from "./yamlFile.ts";
import { newline } from "./yamlSource.ts";
import { toYaml } from "../text/toYaml.ts";

export type Collection = YAMLMap | YAMLSeq;

/** Finds the first key that has a nested map. The second capture group is the file's indentation step. */
const FIRST_STEP = /^( *)[\w"'./-]+:[ \t]*(?:#.*)?\r?\n(?:[ \t]*(?:#.*)?\r?\n)*\1( +)[^\s#-]/m;

/** Returns the text with a first entry (`{key: value}` or `[value]`) written into an empty document. */
export function startDocument(text: string, empty: Node | null | undefined, entry: unknown): string {
  const [from, to] = empty?.range ?? [text.length, text.length];
  const gap = from === 0 || text[from - 1] === "\n" ? "" : newline(text);
  return (
    text.slice(0, from) + gap + serializeEntry(text, entry, 0) + text.slice(to).replace(/^[ \t]*\r?\n/, "")
  );
}

/** Returns the text with an entry appended to a map or list. */
export function addEntry(text: string, parent: Collection, entry: unknown): string {
  const end = Math.max(...parent.items.map(endOf));
  if (parent.flow === true) {
    const inner = toYaml(entry, { collectionStyle: "flow" }).trim();
    return `${text.slice(0, end)}, ${inner.slice(1, -1).trim()}${text.slice(end)}`;
  }
  const column = columnOf(text, parent);
  let at = text[end - 1] === "\n" ? end : lineEnd(text, end);
  // Insert after any comment that is indented deeper than the new entry. Otherwise the comment could become
  // part of a new block string above it.
  const deeper = new RegExp(`^(?:(?:[ \\t]*\\r?\\n)* {${column + 1},}#.*\\n)+`).exec(text.slice(at));
  at += deeper?.[0].length ?? 0;
  return text.slice(0, at) + serializeEntry(text, entry, column) + text.slice(at);
}

/**
 * Returns the text with a key's value replaced. A trailing comment stays on its line.
 * @param column the column of the key
 */
export function replaceValue(text: string, old: Node, value: unknown, column: number): string {
  const [from, to] = old.range!;
  const isBlock = isScalar(old) && old.type?.startsWith("BLOCK") === true;
  const end = lineEnd(text, isBlock ? from : to);
  const trailing = text.slice(isBlock ? from : to, end).replace(isBlock ? /^[|>][-+\d]*/ : "", "");
  const [, head = "", below = ""] =
    /^ *k: ?(.*?)\r?\n([^]*)$/.exec(serializeEntry(text, { k: value }, column)) ?? [];
  const line = (text.slice(0, from).replace(/:$/, ": ") + head).trimEnd();
  return line + trailing.replace(/^#/, " #") + below + text.slice(isBlock ? to : end);
}

/**
 * Serialises an entry with the `yaml` package, starting at this column and using the file's own indentation
 * step.
 */
function serializeEntry(text: string, entry: unknown, column: number): string {
  const step = FIRST_STEP.exec(text)?.[2]?.length ?? 2;
  const style = { indent: step, blockQuote: "literal", verifyAliasOrder: false } as const;
  const lines = toYaml(entry, style)
    // For a block string that begins with a space, the package always writes the indentation indicator 2,
    // whatever indentation it uses. Correct the indicator.
    .replace(/^(.*: \|)2/m, `$1${step}`)
    .replace(/^(?=.)/gm, " ".repeat(column));
  return lines.replaceAll("\n", newline(text));
}

export function columnOf(text: string, node: unknown): number {
  return start(node) - (text.lastIndexOf("\n", start(node) - 1) + 1);
}

/**
 * Returns the offset at which the last value of a node or map entry ends. Comments below that value are not
 * included.
 */
export function endOf(node: unknown): number {
  if (isPair(node)) return Math.max(endOf(node.key), endOf(node.value));
  if (isCollection(node) && node.flow !== true) return Math.max(...node.items.map(endOf));
  return (node as Node | null)?.range?.[1] ?? 0;
}

/** Returns the offset at which the next line begins. */
export function lineEnd(text: string, offset: number): number {
  return text.indexOf("\n", offset) + 1 || text.length;
}
