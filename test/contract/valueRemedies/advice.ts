// Finds the Helm values that the program's messages and the manual name.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import ts from "typescript";
import { PROJECT_ROOT } from "../../../components/config/projectRoot.ts";
import { VALUES } from "../../../components/chart/values.ts";

export interface Mention {
  readonly file: string;
  readonly value: string;
  readonly sentence: string;
  /** The source code of the whole remedy, or the paragraph of the manual. */
  readonly context: string;
}

const VALUE = /(?<![\w./-])(?:server|ui|global|injector|csi|snapshotAgent)(?:\.(?!hcl\b)[a-z]\w*)+/g;

/** Returns the texts of the files with this ending, by their paths from the project's root. */
export function filesIn(folder: string, ending: string, recursive = true): [string, string][] {
  return readdirSync(join(PROJECT_ROOT, folder), { recursive, encoding: "utf8" })
    .filter((name) => name.endsWith(ending))
    .map((name) => [`${folder}/${name}`, readFileSync(join(PROJECT_ROOT, folder, name), "utf8")]);
}

function mentionsIn(file: string, text: string, context: string): Mention[] {
  return text
    .replace(/\s+/g, " ")
    .split(/(?<=\.) /)
    .flatMap((sentence) =>
      (sentence.match(VALUE) ?? []).map((value) => ({ file, value, sentence, context })),
    );
}

/** Matches a reference to `VALUES`, except where the code only reads, writes or compares the value. */
const IN_ADVICE = /(?<!valueIn\([^()]*|pathOf\(|== |isOn\(|hasService\(|\[[\w., ]*)VALUES\.(\w+)/g;

/** Replaces each reference to `VALUES` in a message with the value's path. The gate and the steps also pass paths to messages. */
function withValuesSpelled(file: string, source: string): string {
  const textOf = (key: string): string => VALUES[key as keyof typeof VALUES];
  const spelled = source.replace(/\$\{VALUES\.(\w+)\}/g, (_, key: string) => textOf(key));
  return /^components\/(?:gate|steps)\//.test(file)
    ? spelled.replace(IN_ADVICE, (_, key: string) => `"${textOf(key)}"`)
    : spelled;
}

export function mentionsInCode(file: string, source: string): Mention[] {
  const found: Mention[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isStringLiteralLike(node) || ts.isTemplateExpression(node)) {
      // These two fields describe a check, and give no advice.
      if (ts.isPropertyAssignment(node.parent) && /^(?:source|examines)$/.test(node.parent.name.getText()))
        return;
      const parts = ts.isTemplateExpression(node)
        ? [node.head, ...node.templateSpans.map((span) => span.literal)]
        : [node];
      const remedy = ts.findAncestor(node, ts.isArrayLiteralExpression) ?? node;
      found.push(...mentionsIn(file, parts.map(({ text }) => text).join("*"), remedy.getText()));
    }
    node.forEachChild(visit);
  };
  if (source.match(VALUE) !== null) visit(ts.createSourceFile(file, source, ts.ScriptTarget.Latest, true));
  return found;
}

export function findMentions(): Mention[] {
  // checks.md is generated from the remedies in components/.
  const pages = filesIn("docs", ".md", false).filter(([file]) => file !== "docs/checks.md");
  return [
    ...filesIn("components", ".ts")
      .filter(([file]) => !file.startsWith("components/chart/"))
      .flatMap(([file, text]) => mentionsInCode(file, withValuesSpelled(file, text))),
    ...pages.flatMap(([file, text]) =>
      text.split(/\n(?:\n|(?=[-|] ))/).flatMap((part) => mentionsIn(file, part, part)),
    ),
  ];
}
