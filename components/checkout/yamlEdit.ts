import { isDeepStrictEqual } from "node:util";
import { isCollection, isScalar, Scalar, type Document, type Node } from "yaml";
import { refusal } from "../run/landRefusal.ts";
import { plain, refuseShared, start, valueAt, yamlFile, type YamlFile } from "./yamlFile.ts";
import { addEntry, startDocument, columnOf, replaceValue, type Collection } from "./yamlLines.ts";

export type YamlPath = readonly (string | number)[];

/** One value to set in a YAML document. A list index just past the last item appends an item. */
export interface YamlEdit {
  readonly path: YamlPath;
  readonly value: unknown;
  /** The quoting style for a string. @default quotes only where YAML requires them */
  readonly quotes?: "QUOTE_SINGLE" | "QUOTE_DOUBLE";
}

/**
 * Sets values in a YAML file, and skips those that are already correct. The `yaml` package writes the new
 * lines in the file's own indentation, and the rest of the file is preserved byte for byte. The result is
 * parsed again to verify that only these values have changed.
 * @param index the index of the document in the file.
 * @throws LandRefusal with file and line if the file's structure does not allow the edit.
 */
export function yamlEdit(source: string, name: string, index: number, edits: readonly YamlEdit[]): string {
  const first = yamlFile(source, name);
  let file = first;
  for (const edit of edits) {
    const wanted: unknown[] = file.documents.map(plain);
    if (isDeepStrictEqual(valueAt(wanted[index], edit.path), edit.value)) continue;
    if (valueAt(wanted[index], ["sops"]) !== undefined) throw encryptedFileRefusal(file, index);
    wanted[index] = withValue(wanted[index], edit.path, edit.value);
    file = verifyEdit(file, applyEdit(file, index, edit), wanted, index, edit.path);
  }
  return file === first ? source : file.text;
}

/**
 * Parses the edited text and returns it as a file.
 * @throws LandRefusal if its documents differ from `wanted`
 */
export function verifyEdit(
  file: YamlFile,
  text: string,
  wanted: readonly unknown[],
  index: number,
  path: YamlPath,
): YamlFile {
  try {
    const result = yamlFile(text, file.name);
    if (isDeepStrictEqual(result.documents.map(plain), wanted)) return result;
  } catch {
    // Text that cannot be parsed is refused below, in the same way as text with the wrong content.
  }
  throw refusal(
    lineOf(file, index, path),
    `this program cannot safely change ${path.join(".")}, because of how the YAML is written here`,
    "Change it by hand, and commit that",
  );
}

/** Returns `file:line` of a path, or of its nearest existing ancestor. */
export function lineOf(file: YamlFile, index: number, path: YamlPath): string {
  const there = path.findLastIndex((_, at) => nodeAt(file, index, path.slice(0, at + 1)) !== undefined);
  return file.at(start(nodeAt(file, index, path.slice(0, there + 1))));
}

/**
 * Returns the YAML node at a path.
 * @throws LandRefusal if the node is shared with another place through an anchor, an alias or a merge key
 */
export function unsharedNode(file: YamlFile, index: number, path: YamlPath): unknown {
  const node = nodeAt(file, index, path);
  const document = file.documents[index];
  if (document !== undefined) refuseShared(file, document, node);
  return node;
}

function nodeAt({ documents }: YamlFile, index: number, path: YamlPath): unknown {
  const document: Document | undefined = documents[index];
  return path.length === 0 ? document?.contents : document?.getIn(path, true);
}

/**
 * Returns the refusal for a SOPS-encrypted file. Such a file cannot be edited at all, because its
 * authentication code also covers the unencrypted values.
 */
function encryptedFileRefusal(file: YamlFile, index: number): Error {
  return refusal(
    lineOf(file, index, ["sops"]),
    "the file is encrypted by SOPS, and after an edit by this program nothing could decrypt it",
    "Make the change with sops, and commit it",
  );
}

function withValue(node: unknown, [key, ...rest]: YamlPath, value: unknown): unknown {
  if (key === undefined) return value;
  const inner = withValue(valueAt(node, [key]), rest, value);
  if (typeof key === "number") return Object.assign([...((node ?? []) as unknown[])], { [key]: inner });
  return Array.isArray(node) ? { [key]: inner } : { ...(node as object | null | undefined), [key]: inner };
}

function applyEdit(file: YamlFile, index: number, edit: YamlEdit): string {
  const { text } = file;
  const { path, value, quotes } = edit;
  const leaf = quotes === undefined ? value : Object.assign(new Scalar(value), { type: quotes });
  /**
   * Builds the content to insert after the first `depth` keys of the path: the remaining keys, nested, with
   * the value innermost.
   */
  const below = (depth: number): unknown =>
    path.slice(depth).reduceRight((one, key) => (typeof key === "number" ? [one] : { [key]: one }), leaf);
  let parent = unsharedNode(file, index, []);
  if (isEmpty(parent)) return startDocument(text, parent, below(0));
  for (const depth of path.keys()) {
    if (!isCollection(parent)) throw notMapRefusal(file, index, path, depth);
    if (parent.flow === true && !isFlowSafe(value)) {
      return applyEdit(toBlockStyle(file, index, path.slice(0, depth)), index, edit);
    }
    const node = unsharedNode(file, index, path.slice(0, depth + 1));
    if (node === undefined) return addEntry(text, parent, below(depth));
    if (isEmpty(node) || depth === path.length - 1) {
      refuseOverwrite(file, index, path, node);
      return replaceValue(text, node as Node, below(depth + 1), columnOf(text, parent));
    }
    parent = node;
  }
  return text;
}

/**
 * Rewrites the flow-style map or list at `path` in block style, because a multi-line string cannot be written
 * inside braces.
 */
function toBlockStyle(file: YamlFile, index: number, path: YamlPath): YamlFile {
  const node = unsharedNode(file, index, path) as Collection;
  if (path.length === 0) {
    const fix = `Write it in block form (yq -P -i ${file.name}), and commit it`;
    throw refusal(lineOf(file, index, path), "the whole file is in braces, as JSON", fix);
  }
  // The anchor and the comment are outside the braces and stay in the text, so do not write them again.
  Object.assign(node, { flow: false, comment: null, anchor: undefined });
  const column = columnOf(file.text, unsharedNode(file, index, path.slice(0, -1)));
  return yamlFile(replaceValue(file.text, node, node, column), file.name);
}

/** Returns true for a scalar that can be written inside a flow-style map or list without escaping. */
function isFlowSafe(value: unknown): boolean {
  return typeof value !== "object" && !/[\n{}[\],]/.test(String(value));
}

/** Returns true for an empty node: `key:`, `key: ~`, `key: {}`, or no node at all. */
function isEmpty(node: unknown): node is Node | null | undefined {
  if (isCollection(node)) return node.flow === true && node.items.length === 0;
  return node === undefined || node === null || (isScalar(node) && node.value === null);
}

function notMapRefusal(file: YamlFile, index: number, path: YamlPath, depth: number): Error {
  const [above, name] = [path.slice(0, depth), path.slice(0, depth).join(".") || "the file"];
  const fix = `Write ${name} as a map with one key per line, and commit it`;
  return refusal(
    lineOf(file, index, above),
    `${name} is not a map, so ${path.join(".")} cannot be set in it`,
    fix,
  );
}

/** Refuses to overwrite a tagged scalar, a map or a list. */
function refuseOverwrite(file: YamlFile, index: number, path: YamlPath, old: unknown): void {
  if (isEmpty(old)) return;
  const isTagged = isScalar(old) && old.tag !== undefined;
  if (!isTagged && !isCollection(old)) return;
  const found = isTagged
    ? "has a tag (!!), which would change the new value, too"
    : "is a map or a list, not one value";
  const fix = "Remove that, and commit the file";
  throw refusal(lineOf(file, index, path), `${path.join(".")} ${found}`, fix);
}
