// Edits HCL text by offsets, so that every other byte of a user's config stays as it is.
import type { ConfigBlock } from "./configBlocks.ts";
import type { HclItem, HclObject } from "./hclBlocks.ts";
import { keyName } from "./hclLiteral.ts";

export interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

/** Returns an edit that sets an attribute of a block to a text. */
export function attributeEdit(source: string, block: ConfigBlock, key: string, value: string): Edit {
  const [old] = itemsNamed(source, block.body!.items, key);
  if (old !== undefined) return { start: old.value.start, end: old.value.end, text: quoteHcl(value) };
  return appendToBlock(source, block.body!, [`${key} = ${quoteHcl(value)}`]);
}

/**
 * Returns an edit that inserts lines before the block's closing brace, indented like the block's first item.
 */
export function appendToBlock(source: string, body: HclObject, lines: readonly string[]): Edit {
  const newline = newlineOf(source);
  const close = body.end - 1;
  const closeLine = source.lastIndexOf("\n", close) + 1;
  const outer = /^[ \t]*/.exec(source.slice(source.lastIndexOf("\n", body.start) + 1))![0];
  const first = body.items[0];
  const lead =
    first === undefined ? "" : source.slice(source.lastIndexOf("\n", first.start) + 1, first.start);
  const inner = lead !== "" && /^[ \t]+$/.test(lead) ? lead : `${outer}  `;
  const text = lines.map((line) => `${inner}${line}${newline}`).join("");
  const alone = closeLine > body.start && /^[ \t]*$/.test(source.slice(closeLine, close));
  if (alone) return { start: closeLine, end: closeLine, text };
  const gap = /[ \t]*$/.exec(source.slice(body.start + 1, close))![0].length;
  return { start: close - gap, end: close, text: `${newline}${text}${outer}` };
}

/** Returns an edit that removes an item, together with its line if nothing else is on it. */
export function removalEdit(source: string, { start, end }: HclItem): Edit {
  const lineStart = source.lastIndexOf("\n", start) + 1;
  const [rest = "", lineBreak] = /^[ \t]*,?[ \t]*(\r?\n)?/.exec(source.slice(end)) ?? [];
  const isAlone = lineBreak !== undefined && source.slice(lineStart, start).trim() === "";
  if (isAlone) return { start: lineStart, end: end + rest.length, text: "" };
  return { start, end: end + rest.length, text: lineBreak ?? "" };
}

/** Returns the items with this name. Like the server, it ignores the case. */
export function itemsNamed(source: string, items: readonly HclItem[], name: string): HclItem[] {
  return items.filter(({ keys }) => keyName(source, keys[0]!).toLowerCase() === name);
}

export function applyEdits(source: string, edits: readonly Edit[]): string {
  const ordered = [...edits].sort((a, b) => b.start - a.start);
  return ordered.reduce(
    (text, { start, end, text: put }) => text.slice(0, start) + put + text.slice(end),
    source,
  );
}

export function newlineOf(source: string): string {
  return source.includes("\r\n") ? "\r\n" : "\n";
}

/**
 * Quotes a value for HCL. Control characters need no escaping, because retryJoin.ts rejects addresses and
 * paths that contain them.
 */
export function quoteHcl(value: string): string {
  return `"${value.replaceAll("\\", "\\\\").replaceAll('"', '\\"')}"`;
}
