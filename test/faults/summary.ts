import type { Campaign } from "./campaignOptions.ts";
import { isAt, type RecordedCall } from "./chooseFaults.ts";
import { parseFault } from "./fault.ts";
import { pathText } from "./movePath.ts";
import type { FaultedStage } from "./faultedStage.ts";
import type { FaultRunResult } from "./faultRun.ts";
import { NOT_WHOLE } from "./oracles.ts";

/** One faulted run with its number. */
export interface NumberedRun {
  readonly run: number;
  readonly seconds: number;
  readonly result: FaultRunResult;
}

/**
 * Returns the summary of a campaign, which counts only the faults that were reached.
 * @param calls the calls of the run without a fault, which are empty if the user has named the faults
 */
export function summaryOf(
  runs: readonly NumberedRun[],
  campaign: Omit<Campaign, "runs" | "keys" | "goOn" | "pairs">,
  calls: readonly RecordedCall[] = [],
): string[] {
  const options = `--seed ${campaign.seed}${pathText(campaign.path)}${campaign.smallVolumes ? " --small-volumes" : ""}`;
  const stages = runs.flatMap(({ result }) => result.stages);
  const reached = stages.filter((stage) => stage.reached > 0);
  const count = (of: (stage: FaultedStage) => number) => stages.reduce((sum, stage) => sum + of(stage), 0);
  const named = (what: string) =>
    runs.flatMap(({ result }) => result.failures.filter((failure) => failure.startsWith(what))).length;
  const failed = runs.filter(({ result }) => result.failures.length > 0);
  const acknowledged = runs.reduce((sum, { result }) => sum + result.acknowledged, 0);
  return [
    `${runs.length} run(s), ${count(({ reached: n }) => n)} of ${count(({ faults: n }) => n)} faults reached, ${failed.length} run(s) failed`,
    `${acknowledged} acknowledged writes checked; lost: ${named(NOT_WHOLE)}, leaked: ${named("a secret leaked")} finding(s)`,
    ...(calls.length === 0 ? [] : [coverageOf(stages, calls)]),
    `seconds a run: ${spreadOf(runs.map(({ seconds }) => seconds))}`,
    ...failoverLines(runs.flatMap(({ result }) => result.failovers ?? [])),
    `plain runs needed after a fault: ${countsOf(reached.map((stage) => stage.plainRuns))}`,
    ...failed.map(
      ({ run, result }) =>
        `run ${run}: ${result.failures.join("; ")}\n  again: npm run faults -- ${options} --faults "${result.planned}"`,
    ),
  ];
}

/** Proxy faults are left out, because they are numbered by request and not by a step's call. */
function coverageOf(stages: readonly FaultedStage[], calls: readonly RecordedCall[]): string {
  const hit = stages.flatMap((stage) => stage.hit.map(parseFault)).filter(({ kind }) => kind !== "proxy");
  const broken = calls.filter((call) => hit.some((fault) => isAt(fault, call, new Map())));
  return `mutating calls at which a run was broken: ${broken.length} of ${calls.length}`;
}

function countsOf(numbers: readonly number[]): string {
  const counts = new Map<number, number>();
  for (const number of numbers) counts.set(number, (counts.get(number) ?? 0) + 1);
  const sorted = [...counts].sort(([a], [b]) => a - b);
  return sorted.map(([number, times]) => `${number} x ${times}`).join(", ") || "none";
}

function failoverLines(milliseconds: readonly number[]): string[] {
  if (milliseconds.length === 0) return [];
  const seconds = milliseconds.map((one) => one / 1000);
  const p95 = [...seconds].sort((a, b) => a - b)[Math.ceil(seconds.length * 0.95) - 1]!;
  return [
    `leader killed ${seconds.length} time(s); seconds without an acknowledged write: ${spreadOf(seconds, 1)}, 95 % within ${p95.toFixed(1)}`,
  ];
}

function spreadOf(numbers: readonly number[], digits = 0): string {
  const sorted = [...numbers].sort((a, b) => a - b).map((one) => one.toFixed(digits));
  if (sorted.length === 0) return "none";
  return `${sorted[0]} to ${sorted.at(-1)}, the middle one ${sorted[Math.floor(sorted.length / 2)]}`;
}
