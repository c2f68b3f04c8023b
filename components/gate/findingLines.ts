import { amount, clean } from "../text/text.ts";
import type { Place } from "../config/commands.ts";
import type { ConfigFinding } from "../config/configRule.ts";
import { remedyLines, type Remedy } from "../config/remedy.ts";
import { type Outcome, type Row, shortList, type Waiver } from "./checks/check.ts";
import type { Diagnosis } from "./diagnosis/diagnosis.ts";
import { SERVER_CHECKS } from "./diagnosis/stopsRun.ts";
import { prose } from "../text/prose.ts";

/** The results of the preflight gate's checks, as far as they are needed to print the findings. */
export interface Findings {
  readonly rows: readonly Row[];
  /** All waivers in the config. Unused waivers are printed too, so that a reviewer sees every waiver. */
  readonly waivers: readonly Waiver[];
  /** Errors in the config, including errors in its waivers. */
  readonly config: readonly ConfigFinding[];
  /**
   * The diagnosis of the server, present if an unhealthy server stops the run. The findings of the checks are
   * then not printed.
   */
  readonly unhealthy?: Diagnosis;
  /**
   * True if the checks ran with a default value in place of an invalid config setting. Only the config errors
   * are then printed.
   */
  readonly isGuessed?: boolean;
  /**
   * The reason why the Kubernetes API server did not answer, if it did not. The other checks then have an
   * unknown result for the same reason.
   */
  readonly blind?: string;
  /** The stack, context and namespace to insert into the printed commands. */
  readonly place?: Place;
}

/** Placeholder names for the printed commands, used when a report does not know its stack and namespace. */
export const ANY_PLACE: Place = { stack: "STACK", namespace: "NAMESPACE" };

export interface Layout {
  /** The column at which sentences are wrapped. Commands are never wrapped. @default no wrapping */
  readonly columns?: number;
  /** Whether to shorten the findings that do not block this run. @default false */
  readonly short?: boolean;
}

interface Printer extends Required<Layout> {
  readonly place: Place;
}

const MAX_CONFIG_FINDINGS = 100;
const MAX_LINE = 1200;
const INDENT = "    ";
const FOUND: readonly Outcome[] = ["FAIL", "UNKNOWN", "WARN", "LATER"];

/**
 * Formats the findings, most urgent first. Each finding states what is wrong, what happens if it is ignored,
 * and how to fix it.
 */
export function findingLines(report: Findings, { columns = Infinity, short = false }: Layout = {}): string[] {
  const brief: Printer = { place: report.place ?? ANY_PLACE, columns, short };
  const full: Printer = { ...brief, short: false };
  const ofConfig = configFindings(report.config, full);
  const unhealthy = report.isGuessed === true ? undefined : report.unhealthy;
  if (report.isGuessed === true || unhealthy !== undefined) {
    const ofServer = unhealthy === undefined ? [] : serverFinding(unhealthy, full);
    const waiting = report.rows.filter(({ outcome }) => outcome !== "DONE" && outcome !== "NONE").length;
    return [
      ...section("Fix these first:", [...ofConfig, ...ofServer]),
      skippedLine(waiting, "check", problemCount(report)),
    ];
  }
  const shown = shownRows(report);
  const rows = (outcome: Outcome): Row[] => shown.filter((row) => row.outcome === outcome);
  const hidden = report.rows.filter((row) => !shown.includes(row) && FOUND.includes(row.outcome));
  const later = (severity: "warn" | "block"): Row[] =>
    rows("LATER").filter(
      ({ check, judgement }) => (judgement.isOnlyWarning === true ? "warn" : check.severity) === severity,
    );
  const waived = [
    ...rows("WAIVED").map((row) => waivedLine(row, short)),
    ...(short ? [] : unusedWaivers(report)),
  ];
  return [
    ...section("Fix these first:", [
      ...ofConfig,
      ...rowFindings([...rows("FAIL"), ...rows("UNKNOWN")], full),
    ]),
    ...(hidden.length === 0 || report.blind !== undefined
      ? []
      : [skippedLine(hidden.length, "more check", problemCount(report))]),
    ...section(
      "Warnings, which do not stop the run:",
      rowFindings([...rows("WARN"), ...later("warn")], brief),
    ),
    ...section("Fix these before the stage in brackets:", rowFindings(later("block"), brief)),
    ...(short
      ? waived.flatMap((text) => prose(`Waived: ${text}`, "", columns))
      : section(
          "Waived:",
          waived.flatMap((text) => bullet(text, brief)),
        )),
  ];
}

/**
 * Formats each finding that does not stop the run, in its short form. A reminder is never news, and is left out. The key leaves out numbers, so that a
 * warning about free space or an age stays the same warning from one preview to the next.
 */
export function warningsOf(report: Findings, columns: number): { key: string; lines: string[] }[] {
  const printer: Printer = { place: report.place ?? ANY_PLACE, columns, short: true };
  return shownRows(report)
    .filter(({ outcome, check }) => (outcome === "WARN" || outcome === "LATER") && check.isReminder !== true)
    .map((row) => ({
      key: `${row.check.id} ${row.judgement.found.replace(/\d+/g, "")}`,
      lines: rowFindings([row], printer),
    }));
}

function skippedLine(count: number, noun: string, problems: number): string {
  const cause = problems > 1 ? "these problems" : "this problem";
  return `${amount(count, noun)} ${count === 1 ? "was" : "were"} skipped because of ${cause}.`;
}

/** Counts the findings that the report lists under "Fix these first". */
export function problemCount(report: Findings): number {
  if (report.isGuessed === true) return report.config.length;
  if (report.unhealthy !== undefined) return report.config.length + 1;
  const rows = shownRows(report).filter(({ outcome }) => outcome === "FAIL" || outcome === "UNKNOWN");
  return report.config.length + new Set(rows.map(causeOf)).size;
}

/**
 * Returns the check results to print. A result that only repeats the cause of another result is left out, so
 * that each cause appears once.
 */
export function shownRows({ rows, blind }: Findings): readonly Row[] {
  if (blind !== undefined) {
    const why = clean(blind, 600);
    return rows.filter(
      ({ check, judgement }) =>
        check.id === "api-reachable" || (judgement.verdict !== "unknown" && !judgement.found.includes(why)),
    );
  }
  // If the server's diagnosis were the cause, the caller would have printed it already. Here a more basic
  // problem exists, such as a wrong namespace or another run, so the checks that repeat the diagnosis are
  // hidden.
  const isDiagnosis = ({ check, judgement }: Row): boolean =>
    SERVER_CHECKS.includes(check.id) && judgement.unread === undefined;
  const failed = rows.filter(({ judgement }) => judgement.verdict === "fail");
  return rows.filter((row) => !isDiagnosis(row) && !failed.some((cause) => explains(cause, row)));
}

/**
 * Returns true if the failed check `cause` accounts for the result `row`, so that `row` need not be printed.
 * Two checks that both have `explains: "all"` do not hide each other.
 */
function explains(cause: Row, row: Row): boolean {
  const { explains: ids = [] } = cause.check;
  if (!["FAIL", row.outcome].includes(cause.outcome)) return false;
  if (row.outcome === "WAIVED") return false;
  if (cause.check.blocksOtherChecks === true && row.judgement.verdict === "unknown") return true;
  return ids === "all" ? row.check.explains !== "all" : ids.includes(row.check.id);
}

function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : ["", title, ...lines];
}

function serverFinding({ cause, evidence, remedy }: Diagnosis, printer: Printer): string[] {
  return [
    ...bullet(`server: ${cause}`, printer),
    ...evidence.flatMap((sentence) => detail(sentence, printer)),
    ...fixLines(remedy, printer),
  ];
}

function configFindings(findings: readonly ConfigFinding[], printer: Printer): string[] {
  const more = findings.length - MAX_CONFIG_FINDINGS;
  return [
    ...findings
      .slice(0, MAX_CONFIG_FINDINGS)
      .flatMap((one) => [
        ...bullet(`${clean(one.key)}: ${clean(one.found)}`, printer),
        ...detail(`Expected: ${clean(one.expected, 300)}`, printer),
        ...fixLines(one.fix, printer),
      ]),
    ...(more > 0 ? [`- ${more} more errors in the config`] : []),
  ];
}

/**
 * Formats check results. Checks that could not run because of the same failed read are grouped into one
 * finding.
 */
function rowFindings(rows: readonly Row[], printer: Printer): string[] {
  const byCause = Map.groupBy(rows, (row) => causeOf(row));
  return [...byCause.values()].flatMap((group) =>
    group[0]!.judgement.unread === undefined ? rowFinding(group[0]!, printer) : unreadFinding(group, printer),
  );
}

function causeOf({ check, judgement }: Row): string {
  return judgement.unread === undefined ? check.id : judgement.found;
}

/**
 * Formats the checks that could not run because a read failed. They have found nothing, so the text explains
 * the failed read, and not the checks' own risks and fixes.
 */
function unreadFinding(rows: readonly Row[], printer: Printer): string[] {
  const { judgement, remedy, outcome, check } = rows[0]!;
  const stage = outcome === "LATER" ? ` (stage ${check.stage})` : "";
  const ids = shortList(rows.map((row) => row.check.id));
  return [
    ...bullet(`not read${stage}: ${judgement.found}`, printer),
    ...detail(`${amount(rows.length, "check")} could not run: ${ids}`, printer),
    ...(printer.short ? [] : fixLines(remedy, printer)),
  ];
}

function rowFinding({ check, outcome, judgement, remedy }: Row, printer: Printer): string[] {
  const stage = outcome === "LATER" ? ` (stage ${check.stage})` : "";
  const unknown = judgement.verdict === "unknown" ? "could not be checked: " : "";
  const found = bullet(`${check.id}${stage}: ${unknown}${judgement.found}`, printer);
  if (printer.short && check.isReminder === true) return found;
  return [
    ...found,
    ...(printer.short ? [] : detail(`Expected: ${judgement.expected}`, printer)),
    ...detail(`If you ignore it: ${check.hazard.loss}`, printer),
    ...fixLines(remedy, printer),
  ];
}

function fixLines(remedy: Remedy, { place, columns }: Printer): string[] {
  const [first, ...rest] = typeof remedy === "string" ? [remedy] : remedy;
  if (first === undefined) return [];
  const parts = typeof first === "string" ? [`To fix it: ${first}`, ...rest] : ["To fix it:", first, ...rest];
  return remedyLines(parts, place, (text) => prose(clean(text, MAX_LINE), "", columns - INDENT.length)).map(
    (line) => INDENT + clean(line, 2 * MAX_LINE),
  );
}

function bullet(text: string, { columns }: Printer): string[] {
  return prose(clean(text, 2 * MAX_LINE), "  ", columns).map((line, at) =>
    at === 0 ? `-${line.slice(1)}` : line,
  );
}

function detail(text: string, { columns }: Printer): string[] {
  return prose(clean(text, MAX_LINE), INDENT, columns);
}

function waivedLine({ check, judgement, waiver }: Row, short: boolean): string {
  if (short) return `${check.id} until ${waiver?.expires} (${clean(waiver?.reason ?? "", 500)})`;
  return `${check.id} until ${waiver?.expires}: ${clean(judgement.found)}. Reason: ${clean(waiver?.reason ?? "", 500)}. The risk: ${check.hazard.loss}`;
}

/** Lists the waivers that no check has used, so that a reviewer sees every waiver in the config. */
function unusedWaivers({ rows, waivers }: Findings): string[] {
  const used = rows.flatMap((row) => row.waiver ?? []);
  return waivers
    .filter((waiver) => !used.includes(waiver))
    .map((waiver) => {
      const outcome = rows.find((one) => one.check.id === waiver.check)?.outcome;
      return `${clean(waiver.check)} until ${waiver.expires}: not used, ${whyUnused(outcome)}. Reason: ${clean(waiver.reason, 500)}`;
    });
}

function whyUnused(outcome: Outcome | undefined): string {
  if (outcome === undefined) return "because this run has no such check";
  if (outcome === "DONE") return "because the check's stage is done";
  if (outcome === "NONE") return "because there is nothing to check now";
  return outcome === "PASS" ? "because the check passes" : "because the waiver is not valid for this check";
}
