import { deliveryInfo } from "../../components/release/deliveryInfo.ts";
import { failedRequests, type LoadLog } from "../load/loadLog.ts";
import type { RehearsalOptions } from "../options/options.ts";
import { REHEARSED_METHODS } from "../options/rehearsedMethod.ts";
import type { StageRun } from "../pulumi/runStages.ts";
import type { Claim } from "./claim.ts";

type Started = Pick<StageRun, "name" | "startedAt">;

/** Counts the failed requests of each stage. A stage is taken to last until the next stage begins. */
export function failedByStage(load: LoadLog, stages: readonly Started[]): number[] {
  const starts = stages.map(({ startedAt }) => Date.parse(startedAt));
  const stageIndexes = failedRequests(load).map(({ startMs }) =>
    Math.max(
      0,
      starts.findLastIndex((ms) => ms <= startMs),
    ),
  );
  return stages.map((_, at) => stageIndexes.filter((index) => index === at).length);
}

/**
 * Checks that requests failed only during the planned outage (stage cutover), for a client that retries as
 * OpenBao's Go client does.
 */
export function unnoticedClaim(load: LoadLog, stages: readonly Started[]): Claim {
  const failed = failedByStage(load, stages);
  const requests = load.attempts.filter((attempt) => attempt.try === 1).length;
  const counts = stages.map(({ name }, at) => `${name} ${failed[at]}`).join(", ");
  return {
    claim: "no request failed outside the cutover",
    isAim: true,
    holds: requests > 0 && stages.every(({ name }, at) => name === "cutover" || failed[at] === 0),
    seen: `failed of ${requests}: ${counts}`,
  };
}

/** True if the options make OpenBao unavailable outside the cutover, too. */
export function hasPlannedOutages({
  kill,
  rollback,
  failedCutover,
  replicas,
  lost,
}: RehearsalOptions): boolean {
  return kill || lost || failedCutover || rollback !== undefined || replicas === 1;
}

/**
 * Returns true if no request is expected to fail outside the cutover. That is not expected if the rehearsal
 * causes outages on purpose, or if availability depends on something that the program does not control.
 */
export function expectsNoFailedRequests(options: RehearsalOptions): boolean {
  // With `delivery: external`, another tool starts the followers.
  const isOutsideOurControl = deliveryInfo(options).userAppliesValues;
  const hasUserValues = options.like !== undefined || options.values !== undefined;
  return (
    REHEARSED_METHODS[options.method].copiesEntries &&
    !hasPlannedOutages(options) &&
    !isOutsideOurControl &&
    !hasUserValues &&
    // One run of several stages does not show when the cutover began and ended.
    options.atOnce !== true
  );
}
