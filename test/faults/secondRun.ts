import { setTimeout as delay } from "node:timers/promises";
import { killRun } from "../../rehearsal/pulumi/pulumiRuns";
import type { PulumiRun, PulumiStack } from "../../rehearsal/pulumi/pulumiStack";
import type { BesideRun } from "./besideRun";
import { boundedRun } from "./boundedRun";
import { STOPPED } from "../../components/gate/report";
import { wrongOutcome } from "./wrongOutcome";

const GATE_SECONDS = 120;
const LOOK_MS = 20;
/** The first line of the gate's report: Pulumi shows the others only at the end of the run. */
const GATE_PASSED = /Nothing stops /;

type Started = ReturnType<PulumiStack["startUp"]>;

/** A second `pulumi up` of the same stage and config, from a folder and a backend of its own. */
export class SecondRun implements BesideRun {
  protected started: Started | undefined;

  constructor(
    protected readonly stack: Pick<PulumiStack, "startUp">,
    private readonly seconds?: number,
  ) {}

  get broken(): boolean {
    return this.started !== undefined;
  }

  tick(due: boolean): Promise<void> {
    if (due) this.started ??= this.stack.startUp();
    return Promise.resolve();
  }

  /** The second is held to what the first is: it ends well, or says who is at work. */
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
 * One whose gate has passed before the first run began, and whose machine slept since: nothing but the Lease is left to
 * keep the two apart.
 */
export class WokenRun extends SecondRun {
  private awake = false;

  override get broken(): boolean {
    return this.awake;
  }

  /** @throws Error when the run ends, or hangs, before its gate has judged */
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

/** One that sleeps, its gate passed. @throws Error when the gate gives no judgement */
export async function sleepingRun(stack: Pick<PulumiStack, "startUp">): Promise<WokenRun> {
  const run = new WokenRun(stack);
  await run.fallAsleep();
  return run;
}
