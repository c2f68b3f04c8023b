import { setTimeout as delay } from "node:timers/promises";
import { killRun } from "../../rehearsal/pulumi/pulumiRuns.ts";
import type { PulumiRun, PulumiStack } from "../../rehearsal/pulumi/pulumiStack.ts";
import type { BesideRun } from "./besideRun.ts";
import { boundedRun } from "./boundedRun.ts";
import { STOPPED } from "../../components/gate/report.ts";
import { wrongOutcome } from "./wrongOutcome.ts";

const GATE_SECONDS = 120;
const LOOK_MS = 20;
/** The first line of the gate's report: Pulumi shows the others only at the end of the run. */
const GATE_PASSED = /Nothing stops /;

type Started = ReturnType<PulumiStack["startUp"]>;

/** A second `pulumi up` of the same stage and config, from a folder and a backend of its own. */
export class SecondRun implements BesideRun {
  protected started: Started | undefined;
  protected readonly stack: Pick<PulumiStack, "startUp">;
  private readonly seconds: number | undefined;

  constructor(stack: Pick<PulumiStack, "startUp">, seconds?: number) {
    this.stack = stack;
    this.seconds = seconds;
  }

  get broken(): boolean {
    return this.started !== undefined;
  }

  tick(due: boolean): Promise<void> {
    if (due) this.started ??= this.stack.startUp();
    return Promise.resolve();
  }

  /** Like the first run, the second must either succeed or name the other run that holds the Lease. */
  async settle(): Promise<void> {
    if (!this.broken || this.started === undefined) return;
    this.judge(await boundedRun(this.started, "the second run", undefined, this.seconds));
  }

  async heal(): Promise<void> {
    if (this.started === undefined) return;
    const { child, done } = this.started;
    if (child.exitCode === null && child.signalCode === null) killRun(child);
    await done;
  }

  protected judge(run: PulumiRun): void {
    const wrong = wrongOutcome("second-run", run);
    if (wrong !== undefined) throw new Error(`the second of the two: ${wrong}`);
  }
}

/**
 * A second run that passed its gate before the first run began, and has been suspended since. Only the Lease
 * can keep the two runs apart.
 */
export class WokenRun extends SecondRun {
  private awake = false;

  override get broken(): boolean {
    return this.awake;
  }

  /** Starts the run, and suspends it after its gate. @throws Error if it ends or hangs before that */
  async fallAsleep(seconds = GATE_SECONDS): Promise<void> {
    const started = (this.started = this.stack.startUp());
    let said = "";
    started.child.stdout?.on("data", (chunk: Buffer) => (said += chunk.toString("utf8")));
    const end = Date.now() + seconds * 1000;
    while (!GATE_PASSED.test(said)) {
      if (started.child.exitCode !== null || Date.now() > end) {
        await this.heal();
        throw new Error(`the gate of the second run did not judge:\n${said.slice(-1500)}`);
      }
      await delay(LOOK_MS);
    }
    started.child.kill("SIGSTOP");
  }

  override tick(due: boolean): Promise<void> {
    if (due && !this.awake) {
      this.awake = true;
      this.started?.child.kill("SIGCONT");
    }
    return Promise.resolve();
  }

  protected override judge(run: PulumiRun): void {
    if (run.output.includes(STOPPED))
      throw new Error("the gate stopped the second run, and the Lease was not put to the test");
    super.judge(run);
  }
}

/** Returns a run that is suspended after its gate has passed. @throws Error if the gate does not pass */
export async function sleepingRun(stack: Pick<PulumiStack, "startUp">): Promise<WokenRun> {
  const run = new WokenRun(stack);
  await run.fallAsleep();
  return run;
}
