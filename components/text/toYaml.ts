// Writes YAML. Helm, Flux, Kustomize, Argo CD, kubectl and Pulumi read it with Go's parsers, which take many more
// unquoted words for booleans and numbers than YAML 1.2 does.
import { Document, Scalar, visit, type SchemaOptions, type ToStringOptions } from "yaml";

/** Matches the numbers that Go reads beyond those of YAML 1.1, once the underscores are removed. */
const GO_NUMBER = /^[-+]?(?:0(?:b[-+]?[01]+|o[-+]?[0-7]*|x[\da-f]+)|(?:\d+\.?\d*|\.\d+)(?:e[-+]?\d+)?)$/i;
/** Between brackets or braces, Go takes these characters for YAML's own. */
const FLOW_SIGNS = /^:|\?/;
/** Go's parsers refuse these characters or take them for line breaks, but JSON and the package `yaml` do not escape them. */
const UNESCAPED = /[\u007f-\u009f\u2028\u2029\ufeff\ufffe\uffff]/g;

/** Returns a value as YAML in which every string is still that string for a reader of YAML 1.1 or 1.2. */
export function toYaml(
  value: unknown,
  style: ToStringOptions & Pick<SchemaOptions, "sortMapEntries"> = {},
): string {
  const document = new Document(value, { version: "1.1", aliasDuplicateObjects: false, ...style });
  const isAmbiguous = (text: string): boolean =>
    GO_NUMBER.test(text.replaceAll("_", "")) || (style.collectionStyle === "flow" && FLOW_SIGNS.test(text));
  visit(document, {
    Scalar(_, node) {
      if (typeof node.value !== "string") return;
      // Go takes a tab at the start of a block string for its indentation.
      if (node.value.search(UNESCAPED) >= 0 || /^\n*\t/.test(node.value)) node.type = Scalar.QUOTE_DOUBLE;
      else if (isAmbiguous(node.value)) node.type ??= Scalar.QUOTE_DOUBLE;
    },
  });
  return escapeForGo(document.toString({ lineWidth: 0, ...style }));
}

/** Escapes the characters that Go's parsers cannot read. In the text, they must all be inside double quotes. */
export function escapeForGo(text: string): string {
  return text.replace(
    UNESCAPED,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}
