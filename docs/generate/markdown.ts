// Markdown helpers that the generated pages share.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { format } from "prettier";

/** A page in docs/ that is generated from the code. */
export interface Page {
  readonly name: string;
  lines(): readonly string[];
}

export function fileOf({ name }: Page): string {
  return join(import.meta.dirname, "..", name);
}

export function textOf(page: Page): Promise<string> {
  return format(page.lines().join("\n"), { parser: "markdown", printWidth: 110 });
}

export async function writePages(...pages: readonly Page[]): Promise<void> {
  for (const page of pages) writeFileSync(fileOf(page), await textOf(page));
}

/** Returns a page's title and the notice that the page is generated. */
export function pageHeader(title: string, source: string): string[] {
  return [`# ${title}`, "", `\`npm run docs\` generates this page from ${source}. Do not edit it.`, ""];
}

/**
 * Converts plain text to Markdown. Outside code spans, it escapes characters that would be read as HTML or
 * emphasis, and turns paths in docs/ into links.
 */
export function toMarkdown(text: string): string {
  const plain = (part: string) =>
    part
      .replace(/[<>*_]/g, (mark) => `\\${mark}`)
      .replace(/(?<![\w/])docs\/([\w/-]+\.(?:md|yaml|hcl))(#[\w-]+)?/g, "[$1]($1$2)");
  return text
    .split(/(`[^`]*`)/)
    .map((part, at) => (at % 2 === 1 ? part : plain(part)))
    .join("");
}

export function table(heads: readonly string[], rows: readonly (readonly string[])[]): string[] {
  const line = (cells: readonly string[]) =>
    `| ${cells.map((cell) => toMarkdown(cell).replaceAll("|", "\\|")).join(" | ")} |`;
  return [line(heads), line(heads.map(() => "---")), ...rows.map(line), ""];
}

/** Returns a list of links, each to the heading of that name on the given page. */
export function links(page: string, names: readonly string[]): string {
  return names.map((name) => `[${name}](${page}#${name.toLowerCase()})`).join(", ");
}
