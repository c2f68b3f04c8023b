import type { Stage } from "../config/configSchema";
import type { Outcome, Row } from "./checks/check";
import { amount, clean } from "../cluster/text";
import { ownCommand, remedyFor } from "../config/commands";
import { findingLines, problemCount, type Findings } from "./findingLines";
import type { Status } from "./status";
import { adviceLines, clientsSentence, targetLine } from "./statusText";

/** Everything that the gate has to say. */
export interface GateReport extends Findings {
  readonly stage: Stage | "rollback";
  readonly observed: Stage | "none";
  readonly takenAt: string;
  readonly tookMs: number;
  /** About a seal that people open, or the server itself. */
  readonly seal: readonly string[];
  /** Where the move stands; with it the report begins with the target and ends with the next command. */
  readonly status?: Status;
  /** True in `pulumi up`. */
  readonly isUpdate?: boolean;
}

const BLOCKING: readonly Outcome[] = ["FAIL", "UNKNOWN"];

/** Environment variable that makes the report list every check, when it is 1; `npm run stage -- --verbose` sets it. */
export const VERBOSE = "OPENBAO_MIGRATION_VERBOSE";

/** A line of the report, by which a rehearsal knows that the checks have run, and how many seconds the look took. */
export const LOOK_TOOK = /The look at the cluster took (\d+\.\d) s/;

/** How a run ends that the report has stopped. */
export const STOPPED = "the problems listed above stopped this run; nothing was changed";

export function blocks(report: GateReport): boolean {
  return report.config.length > 0 || report.rows.some((row) => BLOCKING.includes(row.outcome));
}

/**
 * Findings first, each with its remedy; then one line a stage with the number of checks that passed.
 * @param verbose adds a table of all checks
 */
export function formatReport(report: GateReport, verbose = false): string {
  const table = verbose ? ["", "All checks:", ...checkTable(report.rows)] : [];
  const more = verbose ? "" : ` To list all checks, use --verbose or set ${VERBOSE}=1.`;
  const help = `docs/checks.md explains each check, and docs/codes.md each code of a step.${more}`;
  return [
    ...headLines(report),
    ...(report.seal.length === 0
      ? []
      : ["", "How the servers are unsealed:", ...report.seal.map((line) => `  ${line}`)]),
    ...findingLines(report),
    "",
    "Checks that passed:",
    ...stageLines(report),
    ...table,
    "",
    report.place ? remedyFor(help, report.place) : help,
    `The look at the cluster took ${(report.tookMs / 1000).toFixed(1)} s, at ${report.takenAt}.`,
    ...nextLines(report),
  ].join("\n");
}

/** The report for the command `stage`: the same first lines, and what does not block in fewer words. */
export function shortReport(report: GateReport): string[] {
  const passed = report.rows.filter(({ outcome }) => outcome === "PASS").length;
  const lines = [...headLines(report, ` ${passed} checks passed.`), ...findingLines(report, true)];
  return blocks(report) ? [...lines, "", ...nextLines(report)] : lines;
}

/** The target, whether clients are served unless they are, and the verdict. */
function headLines(report: GateReport, more = ""): string[] {
  const { status } = report;
  const verdict = verdictLine(report) + more;
  if (status === undefined) return [verdict];
  const outage =
    status.clients.served === false ? [clientsSentence(status), ...adviceLines(status.waitsFor)] : [];
  return [targetLine(status), ...outage, verdict];
}

/** Ends with the command to type next. */
function nextLines(report: GateReport): string[] {
  const { status, stage, isUpdate } = report;
  if (status === undefined) return [];
  const advice = (text: string, command: string) => adviceLines({ text, commands: [command] });
  // A config without a stage has a finding, whose remedy sets one.
  const again =
    stage === "rollback" ? status.next.commands.at(-1) : ownCommand("stage", `${status.stack} ${stage}`);
  if (blocks(report))
    return advice(
      'Fix what stands under "Fix these first", then:',
      again ?? `pulumi preview --stack ${status.stack}`,
    );
  if (isUpdate === true)
    return advice("To see where the move stands, now or later:", ownCommand("status", status.stack));
  const isDue = !status.stages.some((one) => one.stage === stage && one.state === "passed");
  return stage !== "rollback" && isDue && again !== undefined
    ? advice("To carry it out, type pulumi up, or:", again)
    : adviceLines(status.next);
}

function verdictLine(report: GateReport): string {
  const subject = report.stage === "rollback" ? "the rollback" : `stage ${report.stage}`;
  if (!blocks(report)) return `Nothing stops ${subject}.`;
  // With errors in the config, the stage may be a guess.
  const before = report.config.length === 0 ? ` before ${subject}` : "";
  return `Stopped${before}: ${amount(problemCount(report), "problem")}. Nothing was changed.`;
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

/** The report for machines (CI): one JSON object, with all checks. */
export function reportJson(report: GateReport): string {
  const checks = report.rows.map(({ check, outcome, judgement, waiver }) => ({
    id: check.id,
    stage: check.stage,
    outcome,
    verdict: judgement.verdict,
    found: judgement.found,
    expected: judgement.expected,
    hazards: check.hazard.ids,
    risk: check.hazard.loss,
    fix: [judgement.remedy ?? check.remedy, ...(judgement.steps ?? [])].join("\n"),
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
    config,
    waivers,
    ...(seal.length > 0 && { seal }),
    checks,
  });
}
