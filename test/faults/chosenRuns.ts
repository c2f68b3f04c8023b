import type { Campaign } from "./campaignOptions.ts";
import type { CampaignResults } from "./campaignResults.ts";
import { chooseFaults } from "./chooseFaults.ts";
import type { FaultRunOptions } from "./faultRun.ts";
import type { NumberedRun } from "./summary.ts";

export type DoRun = (number: number, faults: FaultRunOptions["faults"]) => Promise<NumberedRun>;

/**
 * Makes the runs of a campaign that have no result yet: first one without a fault, from whose calls the
 * others choose, and then the numbered runs. An interrupted run has left no result, and is repeated with the
 * same faults.
 * @returns all of this program's runs with faults, including earlier ones, or only the run without a fault if
 * it failed
 */
export async function chosenRuns(
  { runs, seed, pairs, smallVolumes, steps, path: { atOnce = false, seal } }: Campaign,
  results: CampaignResults,
  run: DoRun,
  log: (line: string) => void,
): Promise<NumberedRun[]> {
  if (results.calls() === undefined) {
    log("recording a run without a fault");
    const first = await run(0, new Map());
    results.add(first);
    if (first.result.failures.length > 0) return [first];
  }
  const calls = results.calls() ?? [];
  const idle = steps?.filter((id) => !calls.some(({ step }) => step === id)) ?? [];
  if (idle.length > 0)
    throw new Error(
      `--steps names ${idle.join(", ")}, which changed nothing in the run without a fault; leave it out`,
    );
  const choice = { seed, pairs, smallVolumes, steps, transit: seal?.kind === "transit", atOnce };
  log(`${calls.length} mutating calls recorded`);
  for (let number = 1; number <= runs; number++) {
    if (results.has(number)) continue;
    log(`run ${number} of ${runs}`);
    results.add(await run(number, chooseFaults(calls, { ...choice, run: number })));
  }
  return results.faulted();
}
