import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { EVERY_CALL, FAILPOINT, REACHED } from "../../components/cluster/failpoint";
import type { PulumiStack } from "../../rehearsal/pulumi/pulumiStack";
import { boundedRun } from "./boundedRun";
import type { FaultedStage } from "./faultedStage";

/** More than a stage has calls, each with two places to die at. */
const MOST_DEATHS = 1000;
/** On end: a server that the last death left starting may stop a run in the gate, or in its step. */
const IDLE_RUNS = 5;

/**
 * Runs one stage again and again. In each run a step dies at the first place, before or after a mutating call, at which
 * none has died yet (F2); the run in which no such place is left has to end with 0.
 * @throws Error when runs fail without a new death
 */
export async function killAtEveryCall(
  stack: Pick<PulumiStack, "startUp" | "cancel">,
  runDir: string,
): Promise<FaultedStage> {
  const marker = join(runDir, "died-at");
  const deaths = () => (existsSync(marker) ? readFileSync(marker, "utf8").split("\n").length - 1 : 0);
  const first = deaths();
  const held: string[] = [];
  for (let idle = 0; idle < IDLE_RUNS && deaths() < MOST_DEATHS;) {
    const before = deaths();
    const run = await boundedRun(
      stack.startUp({ [FAILPOINT]: EVERY_CALL, [REACHED]: marker }),
      `a run that dies at call ${before}`,
    );
    if (run.code === 0) {
      if (deaths() === 0) throw new Error("no step died: no run came to a mutating call");
      const reached = deaths() - first;
      return { fault: EVERY_CALL, reached, hit: [], faults: reached, plainRuns: 1 + held.length, held };
    }
    await stack.cancel();
    if (deaths() > before) {
      idle = 0;
      continue;
    }
    idle++;
    held.push(run.output.slice(-1500));
  }
  throw new Error(
    `after ${deaths()} deaths no run ends with 0; the last that none died in said:\n${held.at(-1)}`,
  );
}
