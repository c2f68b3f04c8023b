import { LineCounter, parseAllDocuments, visit, type Document, type Scalar } from "yaml";
import { GO_YAML } from "../release/values/goYaml.ts";
import { refusal } from "../run/landRefusal.ts";

/**
 * Returns the text of a YAML file, with a final line break added if it is missing.
 * @param name the path of the file, for messages
 * @throws LandRefusal if the file is not UTF-8
 */
export function yamlText(source: string, name: string): string {
  refuseEncoding(source, name);
  return withFinalNewline(source);
}

export function documentsOf(text: string, lineCounter = new LineCounter()): readonly Document.Parsed[] {
  const parsed = parseAllDocuments(text, { ...GO_YAML, lineCounter });
  return "empty" in parsed ? [] : (parsed as Document.Parsed[]);
}

export function newline(text: string): string {
  return text.includes("\r\n") ? "\r\n" : "\n";
}

/**
 * Refuses a file that is not valid UTF-8. Files from Git are decoded as UTF-8, so the first edit would
 * corrupt characters in any other encoding.
 */
function refuseEncoding(text: string, name: string): void {
  if (text.includes("\0")) {
    throw refusal(
      name,
      "the file is saved as UTF-16, as > in PowerShell does. This program reads UTF-8 only, and Git shows no changes of such a file",
      `Save it as UTF-8 and commit it: iconv -f UTF-16 -t UTF-8 ${name} > new.yaml && mv new.yaml ${name}`,
    );
  }
  const place = text.indexOf("\uFFFD");
  if (place === -1) return;
  throw refusal(
    `${name}:${text.slice(0, place).split("\n").length}`,
    "a character here is not UTF-8, so Flux and Helm cannot read the file",
    "Save the file as UTF-8, and commit it",
  );
}

/**
 * Adds a missing final line break without changing the file's meaning. If a block string ends the file
 * without a line break, Go's YAML parser gives the string no trailing newline, but the `yaml` package does.
 * The block's header is therefore changed to "|-", which both read alike.
 */
function withFinalNewline(source: string): string {
  const text = source.replace(/\n[ \t]+$/, "\n");
  if (text === "" || text.endsWith("\n")) return text;
  let last: Scalar | undefined;
  visit(documentsOf(text).at(-1) ?? null, { Scalar: (_, node) => void (last = node) });
  const [from = 0, to] = last?.range ?? [];
  const isBlock = last?.type?.startsWith("BLOCK") === true && to === text.length;
  if (!isBlock) return text + newline(text);
  return text.slice(0, from + 1) + text.slice(from + 1).replace(/^[+-]?(\d?)[+-]?/, "$1-") + newline(text);
}

/**
 * Mistakes from pasting or saving a file that are hard to see, and that the parser's messages do not explain.
 */
const OLD_MAC = [
  /\r(?!\n)/,
  "the file's lines end as on old Macs (CR alone), which this program does not read",
] as const;
const INVISIBLE_MISTAKES: readonly (readonly [found: RegExp, what: string])[] = [
  OLD_MAC,
  [/^```/m, "this line is Markdown (```), not YAML"],
  [
    /:\u00A0/,
    "a no-break space follows the colon here, as in text from a web page, so YAML does not see a key",
  ],
];

/** Returns the position and a description of a mistake in the YAML text, or undefined if none is found. */
export function mistakeIn(
  text: string,
  documents: readonly Document.Parsed[],
): { readonly offset: number; readonly what: string } | undefined {
  const error = documents.flatMap(({ errors }) => errors)[0];
  // Check for CR-only line endings even without a parser error: if the first line is a comment, the whole
  // file parses as one valid comment.
  const own = text.trimEnd();
  const oldMac = own.includes("\n") ? -1 : own.search(OLD_MAC[0]);
  if (oldMac !== -1) return { offset: oldMac, what: OLD_MAC[1] };
  if (error === undefined) return findNoBreakSpaceKey(text, documents);
  for (const [found, what] of INVISIBLE_MISTAKES) {
    const offset = text.search(found);
    if (offset !== -1) return { offset, what };
  }
  const offset = Math.min(error.pos[0], text.trimEnd().length - 1);
  if (error.code === "DUPLICATE_KEY") {
    return { offset, what: "this key appears twice, and only one of its values can take effect" };
  }
  const why = error.message.split("\n")[0]!.replace(/ at line .*$/, "");
  return { offset, what: `this is not valid YAML (${why.replace(/:$/, "")})` };
}

/**
 * Finds a key whose colon is followed by a no-break space. That is valid YAML, but it parses as one string
 * and not as the intended key and value.
 */
function findNoBreakSpaceKey(text: string, documents: readonly Document.Parsed[]) {
  const [found, what] = INVISIBLE_MISTAKES.at(-1)!;
  if (!found.test(text)) return undefined;
  let offset: number | undefined;
  for (const document of documents) {
    visit(document, {
      Scalar: (_, node) => {
        if (node.type === "PLAIN" && /^[\w.-]+:\u00A0/.test(node.source ?? "")) offset ??= node.range![0];
      },
    });
  }
  return offset === undefined ? undefined : { offset, what };
}
