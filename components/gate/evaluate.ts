import type { ConfigResult } from "../config/readConfig.ts";
import { type MigrationConfig, type Stage, reaches, STAGES } from "../config/configSchema.ts";
import { requestedRollbackMode, type RollbackMode } from "../config/rollbackMode.ts";
import type { KubeReader } from "../cluster/kubeClient.ts";
import { type Check, notApplicable, resolveRemedy, type Judgement, type Row } from "./checks/check.ts";
import { checks as allChecks } from "./checks/checks.ts";
import { diagnose } from "./diagnosis/diagnosis.ts";
import { refusalText } from "./diagnosis/refusedSource.ts";
import { isOnlyFinding, isRefused } from "./diagnosis/stopsRun.ts";
import { isDown, observedStage, endsOutage } from "./derived/progress.ts";
import { otherFilesAhead } from "./approval/otherFilesAhead.ts";
import { differencesAhead } from "./approval/raftDifferences.ts";
import type { GateReport } from "./report.ts";
import type { ClusterState } from "./read/clusterState.ts";
import { describeSeal } from "./derived/seal.ts";
import { unreadRemedy } from "./unreadRemedy.ts";
import { waiverFindings, waiverOf, withWaiverNotes } from "./waivers.ts";
import { clean } from "../text/text.ts";
import { isGuessed, UNREADABLE_WAIVER } from "../config/readableConfig.ts";
import { setConfig } from "../config/commands.ts";
import { isDone } from "../run/state/migrationState.ts";

/** The result of the gate (the checks before each run): the cluster state that it read, and its report. */
export interface Gate {
  /** The parsed config. If the config has errors, this is the part that could still be parsed. */
  readonly config: MigrationConfig;
  readonly state: ClusterState;
  /** The last stage that is complete according to the cluster state. */
  readonly observed: Stage | "none";
  readonly report: GateReport;
  /** Absent when there is no usable kubeconfig. */
  readonly kube?: KubeReader;
}

/**
 * Runs the diagnosis and all checks against a cluster state, and builds the report. Has no side effects.
 * @param goal the last stage of the multi-stage run, if further stages follow this run. Their checks then block, too.
 */
export function evaluate(
  result: ConfigResult,
  config: MigrationConfig,
  state: ClusterState,
  checks: readonly Check[] = allChecks,
  goal?: Stage,
): Gate {
  const diagnosis = diagnose(state, config);
  const observed = observedStage(state);
  // A run that ends an outage is not held up for the stages after it.
  const isEnding = endsOutage(state, config);
  const furthest = goal === undefined || isEnding ? config.stage : goal;
  const rows = judgeAll(checksFor(checks, requestedRollbackMode(config)), state, config, observed, furthest);
  const findings = result.ok ? [] : result.findings;
  // An expired or unneeded waiver must not block a rollback, or a run that would end an outage.
  const isUnhealthy = isOnlyFinding(diagnosis, rows);
  const urgent = isGuessed(result) || config.rollback !== false || isEnding || isUnhealthy;
  const waivers = urgent ? [] : waiverFindings(config, checks, rows, state.takenAt);
  const { takenAt, tookMs } = state;
  const report = {
    stage: config.rollback ? ("rollback" as const) : config.stage,
    ...(goal !== undefined && { goal }),
    rollbackMode: requestedRollbackMode(config),
    observed,
    takenAt,
    tookMs,
    rows: withWaiverNotes(rows, waivers),
    waivers: config.waivers.filter((waiver) => waiver !== UNREADABLE_WAIVER),
    config: [...findings, ...waivers],
    seal: isUnhealthy ? [] : describeSeal(state, config),
    differences: differencesAhead(state, config),
    otherFiles: otherFilesAhead(state, config),
    diagnosis,
    ...(isGuessed(result) && { isGuessed: true }),
    ...(isUnhealthy && { unhealthy: diagnosis }),
    ...(!isUnhealthy && isRefused(rows) && { refusal: refusalText(diagnosis) }),
    ...(!state.api.known && { blind: state.api.why }),
  };
  return { config, state, observed, report };
}

/**
 * Selects the checks for the requested rollback mode, or the checks for the forward migration if no rollback
 * is requested.
 */
function checksFor(checks: readonly Check[], mode: RollbackMode | undefined): readonly Check[] {
  if (mode === undefined) return checks.filter(({ stage }) => stage !== "rollback");
  return checks.filter(
    ({ stage, alsoRollback, rollbackModes }) =>
      (stage === "rollback" || alsoRollback === true) && rollbackModes?.includes(mode) !== false,
  );
}

/**
 * Runs every check and returns the results sorted by stage and id, so the order of `checks` does not matter.
 */
function judgeAll(
  checks: readonly Check[],
  state: ClusterState,
  config: MigrationConfig,
  observed: Stage | "none",
  furthest: Stage,
): readonly Row[] {
  const upToGoal = { ...config, stage: furthest };
  const judged = checks
    .map((check) => judgeOne(check, state, upToGoal, observed))
    .sort((a, b) => stageOrder(a.check) - stageOrder(b.check) || (a.check.id < b.check.id ? -1 : 1));
  return judged.map((row) => {
    const { unread, found, remedy } = row.judgement;
    const isPostponed = row.check.skippedInOutage === true && !["LATER", "WARN"].includes(row.outcome);
    if (isPostponed && isDown(state) && goesPastCutover(config))
      return {
        ...row,
        remedy: [
          "Only the stages after the cutover need this. To end the outage first:",
          setConfig({ stage: "cutover" }),
        ],
      };
    if (unread === undefined)
      return { ...row, remedy: remedy ?? resolveRemedy(row.check, config, state.takenAt, state) };
    const stopped = judged.filter(
      ({ outcome, judgement }) => outcome === "UNKNOWN" && judgement.found === found,
    );
    const checks = row.outcome === "UNKNOWN" ? stopped.map(({ check }) => check) : [];
    return { ...row, remedy: unreadRemedy(unread, checks, config, state.takenAt) };
  });
}

/** The gate runs only once, so a check that it skips is also skipped for every later stage of the run. */
function goesPastCutover({ stage, rollback }: MigrationConfig): boolean {
  return rollback === false && !reaches("cutover", stage);
}

function judgeOne(
  check: Check,
  state: ClusterState,
  config: MigrationConfig,
  observed: Stage | "none",
): Omit<Row, "remedy"> {
  const { stage } = check;
  const staged = stage !== "every" && stage !== "rollback";
  if (staged && isDone(observed, stage) && check.isDueAgain?.(state, config) !== true) {
    return { check, outcome: "DONE", judgement: { verdict: "not-applicable", found: "", expected: "" } };
  }
  if (check.skippedInOutage === true && endsOutage(state, config) && !goesPastCutover(config))
    return { check, outcome: "NONE", judgement: notApplicable("this is not needed to end the outage") };
  const alone = check.followersOnly === true && config.replicas === 1;
  const judgement = alone
    ? notApplicable("a cluster of one node has no followers")
    : judgeCatchingErrors(check, state, config);
  if (judgement.verdict === "pass") return { check, outcome: "PASS", judgement };
  if (judgement.verdict === "not-applicable") return { check, outcome: "NONE", judgement };
  const waiver = waiverOf(check, config.waivers, state.takenAt);
  if (waiver !== undefined) return { check, outcome: "WAIVED", judgement, waiver };
  // While the cutover has the server down, only finishing the cutover brings it back. So a check for a later
  // stage must not block this run. The exception is a check that a run can skip by ending with the cutover.
  const isExcused = isDown(state) && check.skippedInOutage !== true;
  const reached = isExcused && reaches(config.stage, "cutover") ? "cutover" : config.stage;
  const beyond = staged && !reaches(reached, stage);
  if (beyond) return { check, outcome: "LATER", judgement };
  if (check.severity === "warn" || judgement.isOnlyWarning === true)
    return { check, outcome: "WARN", judgement };
  return { check, outcome: judgement.verdict === "fail" ? "FAIL" : "UNKNOWN", judgement };
}

/**
 * Runs one check. If the check throws, its verdict is "unknown", so that it neither hides the other checks
 * nor counts as passed.
 */
function judgeCatchingErrors(check: Check, state: ClusterState, config: MigrationConfig): Judgement {
  try {
    const { verdict, found, expected, unread, remedy, isOnlyWarning } = check.judge(state, config);
    return {
      verdict,
      found: clean(found, 600),
      expected: clean(expected, 300),
      ...(unread !== undefined && { unread }),
      ...(remedy !== undefined && { remedy }),
      ...(isOnlyWarning !== undefined && { isOnlyWarning }),
    };
  } catch (error) {
    const name = error instanceof Error ? error.name : typeof error;
    return {
      verdict: "unknown",
      found: `the check itself failed (${name}); this is a bug`,
      expected: check.examines,
      unread: "other",
    };
  }
}

function stageOrder(check: Check): number {
  if (check.stage === "rollback") return STAGES.length;
  return check.stage === "every" ? -1 : STAGES.indexOf(check.stage);
}
