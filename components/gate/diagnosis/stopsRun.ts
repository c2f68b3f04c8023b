import type { Row } from "../checks/check.ts";
import {
  cutoverIsUnderWay,
  isDataMigrated,
  replicasAreUnderWay,
  sealIsChanging,
  server0,
  hasLanded,
} from "../derived/progress.ts";
import type { ClusterState } from "../read/clusterState.ts";
import type { Diagnosis } from "./diagnosis.ts";

/**
 * Returns the reason why a run may continue although the server is not healthy, or undefined if the run needs
 * a healthy server.
 */
export function whyHealthIsNotNeeded(state: ClusterState, diagnosis: Diagnosis): string | undefined {
  if (cutoverIsUnderWay(state)) return "the cutover is under way";
  if (state.method.fromSnapshotFile && !isDataMigrated(state))
    return "the data comes from a snapshot file, and not from the old server";
  if (sealIsChanging(state)) return "step seal-migration unseals the servers";
  if (diagnosis.state === "stopped") return "this program has stopped the server";
  const isFirstUnsealed = server0(state)?.seal.sealed === false && diagnosis.served !== true;
  return !hasLanded(state) && isFirstUnsealed && replicasAreUnderWay(state)
    ? "the steps unseal the other nodes"
    : undefined;
}

/**
 * The ids of the checks that only report the diagnosis of the server. They exist so that the diagnosis has a
 * check id in the JSON report.
 */
export const SERVER_CHECKS: readonly string[] = ["source-unsealed", "old-values-again"];

/** The id of the check that reports the diagnosis's refusal. */
export const SOURCE_CHECK = "source-supported";

/**
 * Checks that take precedence over the diagnosis. If one of them fails, the diagnosis is about the wrong
 * server, or about a server that another run or a rollback is changing.
 */
const BEFORE_DIAGNOSIS: readonly string[] = [
  "api-reachable",
  "namespace-exists",
  "stateful-set-exists",
  "stack-target",
  "settings-unchanged",
  "other-migration",
  "no-other-run",
  "rollback-finished",
];

/**
 * Returns true if the state of the server is the reason why the run stops. The report then shows the
 * diagnosis in place of the checks' findings.
 */
export function isOnlyFinding({ state, remedy }: Diagnosis, rows: readonly Row[]): boolean {
  const blocking = rows.filter(({ outcome }) => outcome === "FAIL" || outcome === "UNKNOWN");
  const judged = blocking
    .filter(({ judgement }) => judgement.unread === undefined)
    .map(({ check }) => check.id);
  if (judged.some((id) => BEFORE_DIAGNOSIS.includes(id))) return false;
  if (judged.some((id) => SERVER_CHECKS.includes(id))) return true;
  // A rollback does not require a healthy server, but some of its checks cannot run unless the server
  // answers.
  return (
    ["unknown", "hanging"].includes(state) && remedy.length > 0 && blocking.length > 0 && judged.length === 0
  );
}

/** Returns true if the run stops because this release does not migrate the server. The report then says nothing else. */
export function isRefused(rows: readonly Row[]): boolean {
  const failed = rows.filter(({ outcome }) => outcome === "FAIL").map(({ check }) => check.id);
  return failed.includes(SOURCE_CHECK) && !failed.some((id) => BEFORE_DIAGNOSIS.includes(id));
}
