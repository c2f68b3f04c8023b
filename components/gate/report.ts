import type { Stage } from "../config/configSchema.ts";
import type { Outcome, Row } from "./checks/check.ts";
import { amount, clean } from "../text/text.ts";
import { docsPath, own, rollback, type Command } from "../config/commands.ts";
import { remedyText } from "../config/remedy.ts";
import type { RollbackMode } from "../config/rollbackMode.ts";
import type { Diagnosis } from "./diagnosis/diagnosis.ts";
import { SOURCE_CHECK } from "./diagnosis/stopsRun.ts";
import { ANY_PLACE, findingLines, problemCount, type Findings } from "./findingLines.ts";
import type { Difference } from "../openbao/differences/differences.ts";
import { otherFileLines, type OtherFiles } from "../run/otherFiles.ts";
import { differenceLines } from "./approval/raftDifferences.ts";
import { valueOr, type Observed } from "./read/observed.ts";
import { diagnosisJson, type Status } from "./status/status.ts";
import {
  adviceLines,
  clientsSentence,
  diagnosisLines,
  targetLine,
  warningLines,
} from "./status/statusText.ts";
import { COLUMNS, prose } from "../text/prose.ts";

/**
 * The complete report of the preflight gate: the findings, the diagnosis of the server and the status of the
 * migration.
 */
export interface GateReport extends Findings {
  readonly stage: Stage | "rollback";
  /** The last stage of the multi-stage run. Present if further stages follow this run. */
  readonly goal?: Stage;
  /** Present if `stage` is "rollback". */
  readonly rollbackMode?: RollbackMode | undefined;
  readonly observed: Stage | "none";
  readonly diagnosis: Diagnosis;
  /** Present if the run stops because this release does not migrate the server. */
  readonly refusal?: string | undefined;
  readonly takenAt: string;
  readonly tookMs: number;
  /** Lines that explain how the servers are unsealed, if key holders or auto-unseal do it. */
  readonly seal: readonly string[];
  /** How the mounts of this store will behave differently on Raft. */
  readonly differences: Observed<readonly Difference[]>;
  /** The user's files on the first server's volumes, while the cutover lies ahead. */
  readonly otherFiles?: OtherFiles | undefined;
  /**
   * The status of the migration. If present, the report begins with the target cluster and ends with the next
   * command to run.
   */
  readonly status?: Status;
  /** True in `pulumi up`. */
  readonly isUpdate?: boolean;
}

/** Pulumi indents each line of a message by four spaces. */
const IN_PULUMI = COLUMNS - 4;

const BLOCKING: readonly Outcome[] = ["FAIL", "UNKNOWN"];

/**
 * The environment variable that makes the report list every check when it is set to 1. `npm run stage --
 * --verbose` sets it.
 */
export const VERBOSE = "OPENBAO_MIGRATION_VERBOSE";

/**
 * Matches the report's line that says how many seconds reading the cluster took. A rehearsal uses it to
 * confirm that the checks have run, and to measure them.
 */
export const READ_DURATION = /Reading the cluster took (\d+\.\d) s/;

/** The error message of a run that the preflight gate has stopped. */
export const STOPPED = "the problems listed above stopped this run; nothing was changed";

export function blocks(report: GateReport): boolean {
  return report.config.length > 0 || report.rows.some((row) => BLOCKING.includes(row.outcome));
}

/**
 * Formats the full report: first the findings with their fixes, then one line for each stage with the number
 * of checks that passed.
 * @param verbose adds a table of all checks
 */
export function formatReport(report: GateReport, verbose = false): string {
  const table = verbose ? ["", "All checks:", ...checkTable(report.rows)] : [];
  if (report.refusal !== undefined) return [...refusalLines(report, report.refusal), ...table].join("\n");
  const more = verbose ? "" : ` To list all checks, use --verbose or set ${VERBOSE}=1.`;
  const help = `${docsPath("checks.md")} explains each check, and ${docsPath("codes.md")} the error codes of the steps.${more}`;
  const seal = report.seal.flatMap((line) => prose(line, line.startsWith(" ") ? "    " : "  ", IN_PULUMI));
  // If the run is blocked, a finding says why the mounts could not be read.
  const isExplained = report.unhealthy !== undefined || (blocks(report) && !report.differences.known);
  const differences = isExplained ? [] : differenceLines(report.differences, IN_PULUMI);
  const otherFiles = report.unhealthy === undefined ? otherFileLines(report.otherFiles, IN_PULUMI) : [];
  const passed =
    report.unhealthy === undefined
      ? ["", "Checks that passed:", ...stageLines(report), ...announcedLines(report)]
      : [];
  return [
    ...headLines(report),
    ...(seal.length === 0 ? [] : ["", "How the servers are unsealed:", ...seal]),
    ...findingLines(report, { columns: IN_PULUMI }),
    ...(differences.length === 0 ? [] : ["", ...differences]),
    ...(otherFiles.length === 0 ? [] : ["", ...otherFiles]),
    ...passed,
    ...table,
    "",
    ...(report.unhealthy === undefined ? prose(help, "", IN_PULUMI) : []),
    `Reading the cluster took ${(report.tookMs / 1000).toFixed(1)} s, at ${report.takenAt}.`,
    ...nextLines(report),
  ].join("\n");
}

/**
 * Formats the shorter report for the `stage` command. It starts like the full report, and abbreviates the
 * findings that do not block the run.
 */
export function shortReport(report: GateReport): string[] {
  if (report.refusal !== undefined) return refusalLines(report, report.refusal);
  const passed = report.rows.filter(({ outcome }) => outcome === "PASS").length;
  const lines = [
    ...headLines(report, report.unhealthy === undefined ? passed : undefined),
    ...findingLines(report, { columns: COLUMNS, short: true }),
  ];
  return blocks(report) ? [...lines, "", ...nextLines(report)] : lines;
}

/** No other finding matters for a server that is not migrated, and there is no next command. */
function refusalLines({ status, diagnosis }: GateReport, refusal: string): string[] {
  const sentences = [
    refusal,
    ...diagnosis.evidence,
    `Check ${SOURCE_CHECK} has stopped this run. Nothing was changed.`,
  ];
  return [
    ...(status === undefined ? [] : [targetLine(status)]),
    ...sentences.flatMap((sentence) => prose(clean(sentence, 1000), "", IN_PULUMI)),
  ];
}

/**
 * Returns the first lines of the report: the target cluster, the state of the server if it has a problem, and
 * whether the run may continue.
 * @param passed the number of checks that passed, if it is to be shown here
 */
function headLines(report: GateReport, passed?: number): string[] {
  const { status, unhealthy, place = ANY_PLACE } = report;
  const verdict = (where = ""): string[] =>
    prose(verdictLine(report) + (passed === undefined ? "" : ` ${passed} checks passed${where}.`));
  if (status === undefined) return verdict();
  const sentence = [
    ...prose(clientsSentence(status, unhealthy === undefined), "", IN_PULUMI),
    ...warningLines(status.diagnosis, IN_PULUMI),
  ];
  // These lines are for a run that continues although OpenBao is unavailable, because the run ends the outage
  // or is a rollback.
  const outage = [
    ...sentence,
    ...diagnosisLines({ ...status.diagnosis, remedy: [] }, place),
    ...adviceLines(status.waitsFor, place),
  ];
  const server =
    unhealthy !== undefined
      ? sentence
      : status.clients.served === false || status.diagnosis.warning !== undefined
        ? outage
        : [];
  const problems = [...server, ...adviceLines(status.missingIssuer, place)];
  const joined = verdict(` on ${targetLine(status)}`);
  if (passed !== undefined && problems.length === 0 && joined.length === 1) return joined;
  return [targetLine(status), ...problems, ...verdict()];
}

/** Returns the last lines of the report, which give the command to run next. */
function nextLines(report: GateReport): string[] {
  const { status, stage, goal, isUpdate, place = ANY_PLACE } = report;
  if (status === undefined) return [];
  const advice = (text: string, command: Command): string[] =>
    adviceLines({ text, commands: [command] }, place);
  // If the config sets no stage, that is reported as a finding, and the fix of that finding sets the stage.
  const again =
    stage === "rollback" ? rollback(report.rollbackMode ?? "keep-writes") : own("stage", goal ?? stage);
  if (blocks(report)) return advice('Fix the problems under "Fix these first", then run:', again);
  if (isUpdate === true) return advice("To see the status of the migration, now or later:", own("status"));
  const isDue = !status.stages.some((one) => one.stage === stage && one.state === "passed");
  return stage !== "rollback" && isDue
    ? advice("To run this stage:", again)
    : adviceLines(status.next, place);
}

function verdictLine(report: GateReport): string {
  const subject = report.stage === "rollback" ? "the rollback" : `stage ${report.stage}`;
  if (!blocks(report))
    return `Nothing stops ${report.goal === undefined ? subject : `stages ${report.stage} to ${report.goal}`}.`;
  // With errors in the config, the stage may be a guess.
  const before = report.config.length === 0 ? ` before ${subject}` : "";
  return `Stopped${before}: ${amount(problemCount(report), "problem")}. The checks changed nothing.`;
}

function stageLines({ rows, blind, status }: GateReport): string[] {
  if (blind !== undefined) return ["  none, because the API server did not answer"];
  return [...new Set(rows.map((row) => row.check.stage))].map((stage) => {
    const mine = rows.filter((row) => row.check.stage === stage);
    const judged = mine.filter((row) => row.outcome !== "DONE" && row.outcome !== "NONE");
    const passed = judged.filter((row) => row.outcome === "PASS").length;
    const name = stage === "every" ? "all stages" : stage;
    const isPassed = status?.stages.some((one) => one.stage === stage && one.state === "passed") === true;
    const none = isPassed ? "the stage is done" : "nothing to check";
    return `  ${name.padEnd(10)}  ${judged.length === 0 ? none : `${passed} of ${judged.length}`}`;
  });
}

function announcedLines({ rows }: GateReport): string[] {
  return rows
    .filter(({ check, outcome }) => check.isAnnounced === true && outcome === "PASS")
    .flatMap(({ check, judgement }) => prose(`${check.id}: ${judgement.found}`, "  ", IN_PULUMI));
}

function checkTable(rows: readonly Row[]): string[] {
  const cells = [
    ["RESULT", "CHECK", "STAGE", "FOUND"],
    ...rows.map((row) => [row.outcome, row.check.id, row.check.stage, clean(row.judgement.found, 90)]),
  ];
  const widths = cells[0]!.map((_, column) => Math.max(...cells.map((row) => row[column]!.length)));
  return cells.map((row) =>
    row
      .map((cell, column) => (column === row.length - 1 ? cell : cell.padEnd(widths[column]!)))
      .join("  ")
      .trimEnd(),
  );
}

/** Returns the report as one JSON object with all checks, for use in CI. */
export function reportJson(report: GateReport): string {
  const { place = ANY_PLACE } = report;
  const checks = report.rows.map(({ check, outcome, judgement, remedy, waiver }) => ({
    id: check.id,
    stage: check.stage,
    outcome,
    verdict: judgement.verdict,
    found: judgement.found,
    expected: judgement.expected,
    hazards: check.hazard.ids,
    risk: check.hazard.loss,
    fix: remedyText(remedy, place),
    ...(waiver !== undefined && { waiver }),
  }));
  const { stage, observed, takenAt, tookMs, config, waivers, seal } = report;
  return JSON.stringify({
    format: 1,
    blocked: blocks(report),
    stage,
    observed,
    takenAt,
    tookMs,
    diagnosis: diagnosisJson(report.diagnosis, place),
    config: config.map((finding) => ({ ...finding, fix: remedyText(finding.fix, place) })),
    waivers,
    ...(seal.length > 0 && { seal }),
    differences: valueOr(report.differences, null),
    checks,
  });
}
