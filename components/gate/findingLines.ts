import type { ConfigFinding } from "../config/configRule";
import { clean } from "../cluster/text";
import { remedyFor, type Place } from "../config/commands";
import { type Outcome, type Row, shortList, type Waiver } from "./checks/check";

/** What the checks have found. */
export interface Findings {
  readonly rows: readonly Row[];
  /** Every waiver of the config; those that nothing needs are shown too, so that a reviewer sees them all. */
  readonly waivers: readonly Waiver[];
  /** Faults of the config and of its waivers. */
  readonly config: readonly ConfigFinding[];
  /** Why the API server did not answer; every other check is unknown for that reason. */
  readonly blind?: string;
  /** The real names for the remedies. */
  readonly place?: Place;
}

const MAX_CONFIG_FINDINGS = 100;
const FOUND: readonly Outcome[] = ["FAIL", "UNKNOWN", "WARN", "LATER"];

type Remedy = (text: string) => string;

/**
 * What to act on, the most urgent first: what is wrong, what happens if it is ignored, and what to do.
 * @param short gives what does not block this run in fewer words
 */
export function findingLines(report: Findings, short = false): string[] {
  const known = knownRows(report);
  const rows = (outcome: Outcome) => known.filter((row) => row.outcome === outcome);
  const { place } = report;
  const remedy: Remedy = (text) => (place === undefined ? text : remedyFor(text, place));
  const hidden = report.rows.filter((row) => !known.includes(row) && FOUND.includes(row.outcome));
  const later = (severity: "warn" | "block") =>
    rows("LATER").filter(({ check }) => check.severity === severity);
  return [
    ...section("Fix these first:", [
      ...configFindings(report.config, remedy),
      ...rowFindings(rows("FAIL"), remedy),
      ...rowFindings(rows("UNKNOWN"), remedy),
    ]),
    ...(hidden.length === 0 || report.blind !== undefined
      ? []
      : [`${hidden.length} more ${hidden.length === 1 ? "check has" : "checks have"} to wait for that.`]),
    ...section(
      "Warnings, which stop nothing:",
      rowFindings([...rows("WARN"), ...later("warn")], remedy, short),
    ),
    ...section("Fix these before the stage in brackets:", rowFindings(later("block"), remedy, short)),
    ...section("Waived:", [...rows("WAIVED").map((row) => waivedLine(row, short)), ...unusedWaivers(report)]),
  ];
}

/** How many findings stand under "Fix these first". */
export function problemCount(report: Findings): number {
  const rows = knownRows(report).filter(({ outcome }) => outcome === "FAIL" || outcome === "UNKNOWN");
  return report.config.length + new Set(rows.map(causeOf)).size;
}

/** The rows to show. One cause is one finding: rows that only repeat another row's cause are left out. */
export function knownRows({ rows, blind }: Findings): readonly Row[] {
  if (blind === undefined) return rows.filter((row) => !rows.some((cause) => explains(cause, row)));
  const why = clean(blind, 600);
  return rows.filter(
    ({ check, judgement }) =>
      check.id === "api-reachable" || (judgement.verdict !== "unknown" && !judgement.found.includes(why)),
  );
}

/** Of two checks that both explain all others, neither hides the other. */
function explains(cause: Row, row: Row): boolean {
  const { explains: ids = [] } = cause.check;
  if (cause.judgement.verdict !== "fail" || !["FAIL", row.outcome].includes(cause.outcome)) return false;
  if (row.outcome === "WAIVED") return false;
  if (cause.check.blinds === true && row.judgement.verdict === "unknown") return true;
  return ids === "all" ? row.check.explains !== "all" : ids.includes(row.check.id);
}

function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : ["", title, ...lines];
}

function configFindings(findings: readonly ConfigFinding[], remedy: Remedy): string[] {
  const more = findings.length - MAX_CONFIG_FINDINGS;
  return [
    ...findings
      .slice(0, MAX_CONFIG_FINDINGS)
      .flatMap((one) => [
        `- ${clean(one.key)}: ${clean(one.found)}`,
        `    Expected: ${clean(one.expected, 300)}`,
        `    To fix it: ${remedy(clean(one.fix, 300))}`,
      ]),
    ...(more > 0 ? [`- ${more} more errors in the config`] : []),
  ];
}

/** One cause, such as a server that does not answer, can keep many checks from being judged. It is reported once. */
function rowFindings(rows: readonly Row[], remedy: Remedy, short = false): string[] {
  const byCause = new Map<string, Row[]>();
  for (const row of rows) byCause.set(causeOf(row), [...(byCause.get(causeOf(row)) ?? []), row]);
  return [...byCause.values()].flatMap(([first, ...others]) => [
    ...rowFinding(first!, remedy, short),
    ...(others.length === 0
      ? []
      : [`    Not checked for the same reason: ${shortList(others.map((row) => row.check.id))}`]),
  ]);
}

function causeOf({ check, judgement }: Row): string {
  return judgement.verdict === "unknown" ? judgement.found : check.id;
}

function rowFinding({ check, outcome, judgement }: Row, remedy: Remedy, short: boolean): string[] {
  const stage = outcome === "LATER" ? ` (stage ${check.stage})` : "";
  const unknown = judgement.verdict === "unknown" ? "could not be checked: " : "";
  return [
    `- ${check.id}${stage}: ${unknown}${judgement.found}`,
    ...(short ? [] : [`    Expected: ${judgement.expected}`]),
    `    If you ignore it: ${check.hazard.loss}`,
    `    To fix it: ${remedy(judgement.remedy ?? check.remedy)}`,
    ...(judgement.steps ?? []).map((line) => `      ${remedy(line)}`),
  ];
}

function waivedLine({ check, judgement, waiver }: Row, short: boolean): string {
  if (short) return `- ${check.id} until ${waiver?.expires}. Reason: ${clean(waiver?.reason ?? "", 500)}`;
  return `- ${check.id} until ${waiver?.expires}: ${clean(judgement.found)}. Reason: ${clean(waiver?.reason ?? "", 500)}. The risk: ${check.hazard.loss}`;
}

/** Shown too, so that a reviewer sees every waiver of the config. */
function unusedWaivers({ rows, waivers }: Findings): string[] {
  const used = rows.flatMap((row) => row.waiver ?? []);
  return waivers
    .filter((waiver) => !used.includes(waiver))
    .map((waiver) => {
      const outcome = rows.find((one) => one.check.id === waiver.check)?.outcome;
      return `- ${clean(waiver.check)} until ${waiver.expires}: not used, ${whyUnused(outcome)}. Reason: ${clean(waiver.reason, 500)}`;
    });
}

function whyUnused(outcome: Outcome | undefined): string {
  if (outcome === undefined) return "because this run has no such check";
  if (outcome === "DONE") return "because the check's stage is done";
  if (outcome === "NONE") return "because there is nothing to check now";
  return outcome === "PASS" ? "because the check passes" : "because the waiver does not count";
}
