import { refusal } from "../run/landRefusal.ts";
import { plain, yamlFile } from "./yamlFile.ts";
import { toYaml } from "../text/toYaml.ts";

/** A document that a YAML file must contain. `object` is its desired content. */
export interface WantedDocument {
  readonly object: object;
  /** The document's name in messages. */
  readonly what: string;
  /** Returns true if `found`, a document of the file, is the same object as the desired document. */
  readonly isSameObject: (found: unknown) => boolean;
  /** Returns true if the existing document already has the desired content and needs no edit. */
  readonly isUpToDate: (found: unknown) => boolean;
}

/**
 * Returns the file's content with the desired document appended, or replaced in place if it exists with other
 * content. All other documents are preserved byte for byte.
 * @throws LandRefusal if the file cannot be parsed, or contains the document more than once.
 */
export function putDocument(source: string, file: string, wanted: WantedDocument): string {
  const parsed = yamlFile(source, file);
  const documents = parsed.documents.map((document) => ({ document, found: plain(document) }));
  const matches = documents.filter(({ found }) => wanted.isSameObject(found));
  if (matches.length > 1)
    throw refusal(
      parsed.at(matches[1]!.document.range[0]),
      `the file has ${wanted.what} ${matches.length} times, so it is not clear which one counts`,
      "Remove all but one, and commit that",
    );
  const old = matches[0];
  if (old !== undefined && wanted.isUpToDate(old.found)) return source;
  const end = source.includes("\r\n") ? "\r\n" : "\n";
  const text = toYaml(wanted.object).replace(/\n/g, end);
  const place = old?.document.contents?.range;
  if (place)
    return source.slice(0, place[0]) + text.trimEnd() + end + source.slice(place[1]).replace(/^\r?\n/, "");
  const lead = source === "" || source.endsWith("\n") ? source : `${source}${end}`;
  return documents.every(({ found }) => found === null) ? lead + text : `${lead}---${end}${text}`;
}
