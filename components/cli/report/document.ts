// Renders a report as HTML or as Markdown, with the same tables in both. Text is escaped, because much of it
// comes from the cluster.

/** One table of the report, the same in Markdown and in HTML. */
export interface ReportTable {
  readonly title: string;
  /** A short explanation of what the table shows. */
  readonly about?: string;
  readonly head: readonly string[];
  readonly rows: readonly (readonly string[])[];
  /** The indexes of the columns that contain numbers. These columns are aligned right. */
  readonly numbers?: readonly number[];
  /** True for a long table, which the HTML page shows collapsed. */
  readonly long?: boolean;
}

/** A paragraph, or lines to copy. */
export type ReportBlock = string | { readonly code: readonly string[] };

export interface ReportList {
  readonly title: string;
  readonly items: readonly (readonly ReportBlock[])[];
}

export interface ReportDocument {
  readonly title: string;
  /** The overall result in a few words, such as "complete". */
  readonly verdict: string;
  readonly isGood: boolean;
  /** The key figures at the top of the HTML page, each as a value and its label. */
  readonly tiles: readonly (readonly [value: string, what: string])[];
  /** A numbered list above the tables. */
  readonly list?: ReportList;
  readonly tables: readonly ReportTable[];
  /** The sentence below the last table: how many entries were compared, and how many were lost. */
  readonly lastLine?: string;
}

/** Renders the report as GitHub-flavoured Markdown. */
export function renderMarkdown({ title, verdict, list, tables, lastLine }: ReportDocument): string {
  const sections = [...(list === undefined ? [] : [markdownList(list)]), ...tables.map(markdownSection)];
  const ending = lastLine === undefined ? [] : [escapeMarkdown(lastLine)];
  return `${[`# ${escapeMarkdown(title)}`, `**Verdict: ${escapeMarkdown(verdict.toUpperCase())}**`, ...sections, ...ending].join("\n\n")}\n`;
}

/** Code is indented and not fenced, so that no text can end its block. */
function markdownList({ title, items }: ReportList): string {
  const blocks = items.flatMap((item, index) =>
    item.map((block, at) =>
      typeof block === "string"
        ? `${at === 0 ? `**${index + 1}.** ` : ""}${escapeMarkdown(block)}`
        : block.code.join("\n").replace(/^/gm, "    "),
    ),
  );
  return [`## ${title}`, ...blocks].join("\n\n");
}

function markdownSection(table: ReportTable): string {
  const rule = table.head.map((_, column) => (table.numbers?.includes(column) === true ? "---:" : "---"));
  const lines = [table.head, rule, ...table.rows.map((row) => row.map(escapeMarkdown))].map(
    (cells) => `| ${cells.join(" | ")} |`,
  );
  const about = table.about === undefined ? "" : `${table.about}\n\n`;
  return `## ${table.title}\n\n${about}${table.rows.length === 0 ? "None." : lines.join("\n")}`;
}

/** Escapes text so that it can neither end its Markdown table cell nor be read as markup. */
function escapeMarkdown(value: string): string {
  return value.replace(/[\\`*_[\]<>|]/g, "\\$&").replace(/\s+/g, " ");
}

/**
 * The style sheet of the HTML report, with a light and a dark theme. In charts, each meaning has its own hue.
 */
const STYLE = `
:root { color-scheme: light dark; --page: #f6f6f4; --card: #fff; --ink: #16181d; --soft: #5b606b; --line: #e2e2de;
  --axis: #a9adb5; --preview: #9cc2ee; --up: #2a6fc4; --ok: #2a6fc4; --failed: #c8372d; --outage: #f7d9d5; --good: #1a7f46; }
@media (prefers-color-scheme: dark) { :root { --page: #121316; --card: #1b1d21; --ink: #eceef2; --soft: #a2a8b4; --line: #30333a;
  --axis: #6a707c; --preview: #2f5c93; --up: #5f9fe8; --ok: #5f9fe8; --failed: #f0766b; --outage: #4a2523; --good: #4cc38a; } }
* { box-sizing: border-box; }
body { margin: 0; background: var(--page); color: var(--ink); font: 15px/1.5 system-ui, "Segoe UI", "DejaVu Sans", sans-serif; }
main { max-width: 1040px; margin: 0 auto; padding: 32px 20px 64px; }
header { display: flex; flex-wrap: wrap; gap: 8px 20px; align-items: center; justify-content: space-between; }
h1 { font-size: 24px; line-height: 1.25; margin: 0; overflow-wrap: anywhere; }
h2 { font-size: 17px; margin: 0 0 8px; }
h3 { font-size: 14px; margin: 16px 0 4px; color: var(--soft); font-weight: 600; }
p { margin: 0 0 10px; color: var(--soft); }
.verdict { margin: 0; padding: 4px 16px; border-radius: 999px; border: 2px solid; font-weight: 700; text-transform: uppercase; letter-spacing: .04em; }
.passed { color: var(--good); } .failed-run, .bad { color: var(--failed); }
section, .tiles > div { background: var(--card); border: 1px solid var(--line); border-radius: 10px; }
section { padding: 18px 20px; margin-top: 16px; }
.tiles { display: grid; grid-template-columns: repeat(auto-fit, minmax(160px, 1fr)); gap: 12px; margin: 20px 0 0; }
.tiles > div { padding: 14px 16px; display: flex; flex-direction: column; }
.tiles dd { margin: 0; font-size: 24px; font-weight: 650; } .tiles dt { color: var(--soft); font-size: 13px; }
.scroll { overflow-x: auto; }
ol { margin: 0; padding-left: 24px; } li > p:first-child { color: var(--ink); }
pre { margin: 0 0 10px; padding: 8px 12px; background: var(--page); border-radius: 6px; font-size: 13px; overflow-x: auto; }
table { border-collapse: collapse; width: 100%; font-size: 14px; }
th { text-align: left; color: var(--soft); font-weight: 600; font-size: 13px; }
th, td { padding: 6px 14px 6px 0; border-bottom: 1px solid var(--line); vertical-align: top; }
.short { white-space: nowrap; } .long { overflow-wrap: anywhere; }
tbody tr:last-child td { border-bottom: 0; }
.number { text-align: right; font-variant-numeric: tabular-nums; }
summary { cursor: pointer; } summary h2 { display: inline; }
details[open] summary { margin-bottom: 8px; }
@media (max-width: 600px) { main { padding: 16px 8px 32px; } section { padding: 14px 12px; } th, td { padding-right: 10px; } }
@media print { section { break-inside: avoid; } }
`;

/**
 * Renders the report as one self-contained HTML file.
 * @param charts additional HTML and CSS from the caller; the HTML is inserted after the first table
 */
export function renderHtml(
  { title, verdict, isGood, tiles, list, tables, lastLine }: ReportDocument,
  charts = { html: "", style: "" },
): string {
  const figures = tiles.map(
    ([value, what]) => `<div><dd>${escapeHtml(value)}</dd><dt>${escapeHtml(what)}</dt></div>`,
  );
  return [
    '<!doctype html><html lang="en"><head><meta charset="utf-8">',
    '<meta name="viewport" content="width=device-width, initial-scale=1">',
    // Names from the cluster may be malicious. Even if one were not escaped, this policy keeps it from
    // loading or running anything.
    `<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">`,
    `<title>${escapeHtml(`${title}: ${verdict}`)}</title><style>${STYLE}${charts.style}</style></head><body><main>`,
    `<header><h1>${escapeHtml(title)}</h1><p class="verdict ${isGood ? "passed" : "failed-run"}">${escapeHtml(verdict)}</p></header>`,
    `<dl class="tiles">${figures.join("")}</dl>`,
    ...(list === undefined ? [] : [htmlList(list)]),
    ...tables.slice(0, 1).map(table),
    charts.html,
    ...tables.slice(1).map(table),
    ...(lastLine === undefined ? [] : [`<p><strong>${escapeHtml(lastLine)}</strong></p>`]),
    "</main></body></html>",
  ].join("\n");
}

/** Escapes text for use in HTML or SVG content, and in quoted attributes. */
export function escapeHtml(value: string): string {
  return (
    value
      // Control characters are not allowed in XML, escaped or not.
      .replace(/[^\P{Cc}\t\n]/gu, "\ufffd")
      .replace(/&/g, "&amp;")
      .replace(/</g, "&lt;")
      .replace(/>/g, "&gt;")
      .replace(/"/g, "&quot;")
      .replace(/'/g, "&#39;")
  );
}

function htmlList({ title, items }: ReportList): string {
  const html = (block: ReportBlock): string =>
    typeof block === "string"
      ? `<p>${escapeHtml(block)}</p>`
      : `<pre>${escapeHtml(block.code.join("\n"))}</pre>`;
  const list = items.map((item) => `<li>${item.map(html).join("")}</li>`).join("\n");
  return `<section><h2>${escapeHtml(title)}</h2><ol>${list}</ol></section>`;
}

function table({ title, about, head, rows, numbers = [], long }: ReportTable): string {
  const right = (column: number) => (numbers.includes(column) ? ' class="number"' : "");
  const cells = (row: readonly string[]) =>
    row.map(
      (value, column) =>
        `<td${right(column)}>${value === "FAILS" ? highlightFailure(value) : cellText(value)}</td>`,
    );
  const body =
    rows.length === 0
      ? "<p>None.</p>"
      : `<div class="scroll"><table><thead><tr>${head.map((name, column) => `<th scope="col"${right(column)}>${escapeHtml(name)}</th>`).join("")}</tr></thead>` +
        `<tbody>${rows.map((row) => `<tr>${cells(row).join("")}</tr>`).join("\n")}</tbody></table></div>`;
  const explanation = about === undefined ? "" : `<p>${escapeHtml(about)}</p>`;
  return long === true
    ? `<section><details><summary><h2>${escapeHtml(title)} (${rows.length})</h2></summary>${explanation}${body}</details></section>`
    : `<section><h2>${escapeHtml(title)}</h2>${explanation}${body}</section>`;
}

/**
 * Controls the line breaks in a table cell. A short value stays on one line. Only a very long word, such as a
 * digest, may be broken in the middle.
 */
function cellText(value: string): string {
  if (value.length <= 14) return `<span class="short">${escapeHtml(value)}</span>`;
  return value
    .split(/(\S{25,})/)
    .map((part, index) =>
      index % 2 === 1 ? `<span class="long">${escapeHtml(part)}</span>` : escapeHtml(part),
    )
    .join("");
}

function highlightFailure(value: string): string {
  return `<strong class="bad">${value}</strong>`;
}
