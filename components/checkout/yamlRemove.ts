import { isMap, isScalar, isSeq, type YAMLSeq } from "yaml";
import { refusal } from "../run/landRefusal.ts";
import { lineOf, unsharedNode, verifyEdit, type YamlPath } from "./yamlEdit.ts";
import { plain, start, valueAt, yamlFile } from "./yamlFile.ts";
import { endOf, lineEnd } from "./yamlLines.ts";

/**
 * Removes the list item or key at `path` from a YAML file, and parses the result to verify that nothing else
 * has changed. A comment directly above the entry is removed too if it contains the word `about`. Other
 * comments around the entry stay.
 * @param mayEmpty true if the last item of a block-style list may be removed, which leaves `[]`
 * @throws LandRefusal with file and line if the entry cannot be removed safely.
 */
export function yamlRemove(
  source: string,
  name: string,
  index: number,
  path: YamlPath,
  about?: string,
  mayEmpty = false,
): string {
  const file = yamlFile(source, name);
  const [containerPath, key] = [path.slice(0, -1), path.at(-1)!];
  const nodes = [...path.keys(), path.length].map((depth) => unsharedNode(file, index, path.slice(0, depth)));
  const parent = nodes.at(-2);
  let text =
    isSeq(parent) && parent.flow === true
      ? removeFlowItem(file.text, parent, key as number)
      : withoutLines(file.text, isMap(parent) ? keyNode(parent, key) : nodes.at(-1), nodes.at(-1), about);
  if (text === undefined) {
    const fix = `Take ${path.join(".")} out by hand, and commit that`;
    throw refusal(
      lineOf(file, index, path),
      "this entry cannot be removed without also removing other text or a comment next to it",
      fix,
    );
  }
  if (mayEmpty && isSeq(parent) && parent.flow !== true && parent.items.length === 1) {
    const colon = text.indexOf(":", endOf(keyNode(nodes.at(-3), path.at(-2)!)));
    text = `${text.slice(0, colon + 1)} []${text.slice(colon + 1)}`;
  }
  const wanted = file.documents.map(plain);
  const container = valueAt(wanted[index], containerPath) as Record<string | number, unknown>;
  if (Array.isArray(container)) container.splice(key as number, 1);
  else delete container[key];
  return verifyEdit(file, text, wanted, index, path).text;
}

/**
 * Removes an item from a flow-style list. Returns undefined if a comment between the items would be removed
 * with it.
 */
function removeFlowItem(text: string, { items }: YAMLSeq, at: number): string | undefined {
  const [before, item, after] = [items[at - 1], items[at], items[at + 1]];
  const from = before === undefined ? start(item) : endOf(before);
  const to = before === undefined && after !== undefined ? start(after) : endOf(item);
  return text.slice(from, to).includes("#") ? undefined : text.slice(0, from) + text.slice(to);
}

/**
 * Removes all lines of a block-style list item or key. Returns undefined if other content precedes the entry
 * on its first line.
 */
function withoutLines(text: string, first: unknown, value: unknown, about?: string): string | undefined {
  const from = text.lastIndexOf("\n", start(first) - 1) + 1;
  const alone = first === value ? /^ *- +$/ : /^ *$/;
  if (!alone.test(text.slice(from, start(first)))) return undefined;
  const above = /(?:(?<=^|\n) *#.*\n)*$/.exec(text.slice(0, from))?.[0] ?? "";
  const kept =
    about !== undefined && above.toLowerCase().includes(about.toLowerCase()) ? from - above.length : from;
  const end = Math.max(endOf(first), endOf(value));
  return text.slice(0, kept) + text.slice(text[end - 1] === "\n" ? end : lineEnd(text, end));
}

function keyNode(parent: unknown, key: string | number): unknown {
  return isMap(parent)
    ? parent.items.find((pair) => isScalar(pair.key) && pair.key.value === key)?.key
    : undefined;
}
