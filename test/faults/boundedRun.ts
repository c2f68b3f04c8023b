import { setTimeout as delay } from "node:timers/promises";
import { killRun } from "../../rehearsal/pulumi/pulumiRuns.ts";
import type { PulumiRun, PulumiStack } from "../../rehearsal/pulumi/pulumiStack.ts";

/** A run that takes longer than this has hung, which counts as a failure. */
const FAULT_SECONDS = 900;

/**
 * Waits for the run to end, and calls `tick` repeatedly until then. If `tick` throws, the run is killed.
 * @throws Error if the run hangs
 */
export async function boundedRun(
  started: ReturnType<PulumiStack["startUp"]>,
  what: string,
  tick: () => Promise<void> = () => Promise.resolve(),
  seconds = FAULT_SECONDS,
): Promise<PulumiRun> {
  const end = Date.now() + seconds * 1000;
  let ended: PulumiRun | undefined;
  void started.done.then((run) => (ended = run));
  try {
    while (ended === undefined && Date.now() < end) {
      await tick();
      await delay(50);
    }
  } catch (error) {
    killRun(started.child);
    await started.done;
    throw error;
  }
  if (ended !== undefined) return ended;
  killRun(started.child);
  const killed = await started.done;
  throw new Error(`${what}: the run hung for ${seconds} s:\n${killed.output.slice(-1500)}`);
}
