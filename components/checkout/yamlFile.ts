import { isAlias, isMap, isNode, isScalar, LineCounter, visit, type Document, type Scalar } from "yaml";
import { refusal, type LandRefusal } from "../run/landRefusal.ts";
import { documentsOf, mistakeIn, yamlText } from "./yamlSource.ts";
import { at as fieldAt } from "../cluster/fields.ts";

/** A parsed YAML file, which can translate offsets into line numbers. */
export interface YamlFile {
  /** The path of the file, for messages. */
  readonly name: string;
  /** The content of the file. It ends with a line break unless it is empty. */
  readonly text: string;
  readonly documents: readonly Document.Parsed[];
  /** Returns `file:line` for an offset in the text. */
  at(offset: number): string;
}

/**
 * Parses a YAML file by the same rules as Flux and Helm.
 * @param name the path of the file, for messages
 * @throws LandRefusal if the file is not valid YAML.
 */
export function yamlFile(source: string, name: string): YamlFile {
  const text = yamlText(source, name);
  const lineCounter = new LineCounter();
  const documents = documentsOf(text, lineCounter);
  const at = (offset: number): string => `${name}:${lineCounter.linePos(offset).line}`;
  const mistake = mistakeIn(text, documents);
  if (mistake === undefined) return { name, text, documents, at };
  throw refusal(at(mistake.offset), mistake.what, "Correct the line, and commit it");
}

/**
 * Returns the index of the only document for which `fits` is true.
 * @throws LandRefusal if there is no such document, or more than one.
 */
export function documentIndex(file: YamlFile, what: string, fits: (object: unknown) => boolean): number {
  const found = file.documents.flatMap((document, index) => (fits(plain(document)) ? [index] : []));
  const [only, another] = found;
  const fix = 'Name the right file in "openbao-migration:git", or correct this one and commit it';
  if (only === undefined) {
    const kinds = file.documents.map((document) => describe(plain(document))).join(", ");
    throw refusal(file.name, `the file has no ${what}. It has: ${kinds || "nothing"}`, fix);
  }
  if (another === undefined) return only;
  const second = file.at(start(file.documents[another]!.contents));
  throw refusal(
    second,
    `the file has a ${what} ${found.length} times, so it is not clear which one is meant`,
    fix,
  );
}

/** Converts a YAML document to plain data, with aliases resolved. */
export function plain(document: Document.Parsed): unknown {
  return document.toJS({ maxAliasCount: 1000 });
}

/** Returns the value at a path in plain data, or undefined if the path does not exist. */
export function valueAt(value: unknown, path: readonly (string | number)[]): unknown {
  return fieldAt(value, ...path);
}

/**
 * Refuses a node that is an alias, has a merge key, or has an anchor that another place refers to. Editing
 * such a node would change other places too.
 */
export function refuseShared(file: YamlFile, document: Document.Parsed, node: unknown): void {
  const refuse = (at: unknown, found: string): LandRefusal =>
    refusal(
      file.at(start(at)),
      `${found}, so an edit here would change other places, too`,
      "Write the value out in this place, and commit it",
    );
  if (isAlias(node)) throw refuse(node, `this value is an alias (*${node.source})`);
  if (!isNode(node)) return;
  const merge = isMap(node) && node.items.find(({ key }) => isScalar(key) && key.source === "<<");
  if (merge) throw refuse(merge.key, 'this map includes another map through a merge key ("<<")');
  const { anchor } = node as Scalar;
  if (anchor === undefined) return;
  visit(document, {
    Alias: (_, alias) => {
      if (alias.source === anchor)
        throw refuse(node, `another place reads this value by its anchor (&${anchor})`);
    },
  });
}

/** Returns the offset in the text at which a node begins. */
export function start(node: unknown): number {
  return (node as { range?: [number, number, number] | null } | null)?.range?.[0] ?? 0;
}

function describe(object: unknown): string {
  const word = (...path: string[]): string => {
    const value = valueAt(object, path);
    return typeof value === "string" ? value.slice(0, 60) : "";
  };
  const namespace = word("metadata", "namespace");
  const name = `${word("kind") || "a document without a kind"} ${word("metadata", "name")}`.trim();
  return namespace === "" ? name : `${name} for namespace ${namespace}`;
}
