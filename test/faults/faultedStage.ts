import { breakRun, type Breaker } from "./breakRun.ts";
import { isOutage } from "./inject/faultProxy.ts";
import { failureReason } from "../../rehearsal/pulumi/errorLines.ts";
import type { PulumiRun } from "../../rehearsal/pulumi/pulumiStack.ts";
import { faultText, mayBeAbsorbed, type Fault } from "./fault.ts";
import { STOPPED } from "../../components/gate/report.ts";
import { withoutReason, wrongOutcome } from "./wrongOutcome.ts";

/** The first `pulumi up` after a fault may still fail on a Lease or a Job that the fault has left. */
const PLAIN_RUNS = 3;
/** How long the gate may keep blocking runs while a server recovers from the fault. */
const GATE_MS = 180_000;

/**
 * Repeats a run once if the gate blocked it, because a busy machine can make the gate's requests time out.
 */
export async function pastGate(up: () => Promise<PulumiRun>): Promise<PulumiRun> {
  const run = await up();
  return run.output.includes(STOPPED) ? await up() : run;
}

export interface FaultedStage {
  /** The faults in their order, as `--faults` takes them. */
  readonly fault: string;
  /** How many of the faults were reached. */
  readonly reached: number;
  /** The faults that were reached, as `--faults` takes them. */
  readonly hit: readonly string[];
  readonly faults: number;
  /** How many runs without a fault were needed to finish the stage. */
  readonly plainRuns: number;
  /** The reason that each run gave which failed because of a cluster fault. */
  readonly said?: readonly string[];
  /** The end of the output of each run that failed without a fault. */
  readonly held: readonly string[];
}

/**
 * Runs one stage once for each fault, and then without a fault until it succeeds.
 * @throws Error if a run succeeds although it must fail, if it fails without a reason, or if the stage cannot
 * be finished
 */
export async function runFaultedStage(breaker: Breaker, faults: readonly Fault[]): Promise<FaultedStage> {
  const { stack } = breaker;
  const text = faults.map(faultText).join(" ");
  const hit: string[] = [];
  const said: string[] = [];
  let ended = false;
  for (const fault of faults) {
    const broken = await breakRun(breaker, fault);
    if (broken.reached) hit.push(faultText(fault));
    ended = broken.run.code === 0;
    const wrong = broken.reached ? wrongEnd(fault, broken.run) : undefined;
    if (wrong !== undefined) throw new Error(`${faultText(fault)}: ${wrong}`);
    // A finished stage has no work left for the second fault, and no lock to cancel.
    if (ended) break;
    if (broken.reached && fault.kind === "world") said.push(failureReason(broken.run.output));
    await stack.cancel();
  }
  const byFault = ended;
  const held: string[] = [];
  const gateUntil = Date.now() + GATE_MS;
  while (!ended && held.length < PLAIN_RUNS) {
    const run = await stack.up();
    ended = run.code === 0;
    if (ended) break;
    await stack.cancel();
    const waits = run.output.includes(STOPPED) && Date.now() < gateUntil;
    if (!waits) held.push(run.output.slice(-1500));
  }
  if (!ended)
    throw new Error(`${text}: ${PLAIN_RUNS} plain runs did not end with 0; the last said:\n${held.at(-1)}`);
  const plainRuns = byFault ? 0 : held.length + 1;
  return { fault: text, reached: hit.length, hit, faults: faults.length, plainRuns, said, held };
}

function wrongEnd(fault: Fault, run: PulumiRun): string | undefined {
  if (fault.kind === "proxy" && isOutage(fault.fault.what)) return withoutReason(run);
  if (fault.kind === "world") return wrongOutcome(fault.what, run, fault.step);
  return run.code === 0 && !mayBeAbsorbed(fault) ? "the run claims success though it was killed" : undefined;
}
