import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { EVERY_CALL, FAILPOINT, REACHED } from "../../components/cluster/failpoint.ts";
import type { PulumiStack } from "../../rehearsal/pulumi/pulumiStack.ts";
import { boundedRun } from "./boundedRun.ts";
import type { FaultedStage } from "./faultedStage.ts";

/** This is more than twice the number of calls in any stage. */
const MOST_DEATHS = 1000;
/**
 * The limit for consecutive runs that fail without a kill, for example because a server is still starting.
 */
const IDLE_RUNS = 5;

/**
 * Runs one stage repeatedly. Each run is killed at the first place, before or after a mutating call, at which
 * no earlier run was killed (F2). Once no such place is left, the run must succeed.
 * @throws Error if runs keep failing without being killed at a new place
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
