import { isCollection, isPair, isScalar, stringify, type Node, type YAMLMap, type YAMLSeq } from "yaml";
import { GO_YAML } from "../release/values/goYaml";
import { start } from "./yamlFile";
import { newline } from "./yamlSource";

export type Collection = YAMLMap | YAMLSeq;

/** The first key with a map below it tells how deep the file indents. */
const FIRST_STEP = /^( *)[\w"'./-]+:[ \t]*(?:#.*)?\r?\n(?:[ \t]*(?:#.*)?\r?\n)*\1( +)[^\s#-]/m;

/** Text with an entry ({key: value}, or [value]) in a document that says nothing yet. */
export function startDocument(text: string, empty: Node | null | undefined, entry: unknown): string {
  const [from, to] = empty?.range ?? [text.length, text.length];
  const gap = from === 0 || text[from - 1] === "\n" ? "" : newline(text);
  return text.slice(0, from) + gap + written(text, entry, 0) + text.slice(to).replace(/^[ \t]*\r?\n/, "");
}

/** Text with an entry after the last one of a map or list. */
export function addEntry(text: string, parent: Collection, entry: unknown): string {
  const end = Math.max(...parent.items.map(endOf));
  if (parent.flow === true) {
    const inner = stringify(entry, { ...GO_YAML, collectionStyle: "flow", lineWidth: 0 }).trim();
    return `${text.slice(0, end)}, ${inner.slice(1, -1).trim()}${text.slice(end)}`;
  }
  const column = columnOf(text, parent);
  let at = text[end - 1] === "\n" ? end : lineEnd(text, end);
  // A comment that is indented deeper would become part of a text above it.
  const deeper = new RegExp(`^(?:(?:[ \\t]*\\r?\\n)* {${column + 1},}#.*\\n)+`).exec(text.slice(at));
  at += deeper?.[0].length ?? 0;
  return text.slice(0, at) + written(text, entry, column) + text.slice(at);
}

/** Text with another value at a key; a comment behind the old one stays on its line. @param column of the key */
export function replaced(text: string, old: Node, value: unknown, column: number): string {
  const [from, to] = old.range!;
  const isBlock = isScalar(old) && old.type?.startsWith("BLOCK") === true;
  const end = lineEnd(text, isBlock ? from : to);
  const behind = text.slice(isBlock ? from : to, end).replace(isBlock ? /^[|>][-+\d]*/ : "", "");
  const [, head = "", below = ""] =
    /^ *k: ?(.*?)\r?\n([^]*)$/.exec(written(text, { k: value }, column)) ?? [];
  const line = (text.slice(0, from).replace(/:$/, ": ") + head).trimEnd();
  return line + behind.replace(/^#/, " #") + below + text.slice(isBlock ? to : end);
}

/** An entry as the package `yaml` writes it, at this column and in the file's own steps. */
function written(text: string, entry: unknown, column: number): string {
  const step = FIRST_STEP.exec(text)?.[2]?.length ?? 2;
  const style = { indent: step, lineWidth: 0, blockQuote: "literal", verifyAliasOrder: false } as const;
  const lines = stringify(entry, { ...GO_YAML, ...style })
    // The package counts two columns for a text that begins with a space, however deep it indents.
    .replace(/^(.*: \|)2/m, `$1${step}`)
    .replace(/^(?=.)/gm, " ".repeat(column));
  return lines.replaceAll("\n", newline(text));
}

export function columnOf(text: string, node: unknown): number {
  return start(node) - (text.lastIndexOf("\n", start(node) - 1) + 1);
}

/** Where the last value of a node, or of a map's entry, ends; comments below it are not part of it. */
export function endOf(node: unknown): number {
  if (isPair(node)) return Math.max(endOf(node.key), endOf(node.value));
  if (isCollection(node) && node.flow !== true) return Math.max(...node.items.map(endOf));
  return (node as Node | null)?.range?.[1] ?? 0;
}

/** Where the line after this one begins. */
export function lineEnd(text: string, offset: number): number {
  return text.indexOf("\n", offset) + 1 || text.length;
}
