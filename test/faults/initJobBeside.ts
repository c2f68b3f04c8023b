import { type ChildProcess, execFile } from "node:child_process";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import { initJobSaid, removeInitJob, startInitJob, type InitJobWord } from "./inject/initJob.ts";
import { signalRun } from "../../rehearsal/pulumi/pulumiRuns.ts";
import type { PulumiRun, PulumiStack } from "../../rehearsal/pulumi/pulumiStack.ts";
import type { BesideRun } from "./besideRun.ts";
import { dirname } from "node:path";
import { promisify } from "node:util";
import { podsPath } from "../../components/cluster/paths.ts";
import { SOURCE_NAMESPACE } from "../../rehearsal/objects/namespaces.ts";
import { toolPath } from "../../rehearsal/tools/tools.ts";
import { untilReady } from "../support/onCluster/podReady.ts";

/**
 * Recovery can take several refusals, each with one command: first remove the store, then restore the keys.
 */
const REFUSALS = 3;

const POD = "openbao-0";
const SECONDS = 60;
/**
 * The commands that a refusal prints: one removes an empty store, and one restores the keys from their copy.
 */
const EMPTY_STORE = /kubectl (?:--context \S+ )?-n \S+ exec \S+ -- rm -rf(?: \/[-\w./]*\w)+/;
const PUT_BACK =
  /kubectl (?:--context \S+ )?-n \S+ get secret \S+ -o 'jsonpath=[^']+' \| kubectl (?:--context \S+ )?-n \S+ patch secret \S+ --type merge --patch-file \/dev\/stdin/;

/**
 * Runs a Job that initialises the server during a run (hazards I2, F57), and then follows the run's remedies.
 */
export class InitJobBeside implements BesideRun {
  broken = false;
  private said: InitJobWord | undefined;
  private readonly kube: KubeClient;
  private readonly stack: Pick<PulumiStack, "up">;
  private readonly obey: typeof doAsTold;

  constructor(kube: KubeClient, stack: Pick<PulumiStack, "up">, obey = doAsTold) {
    this.kube = kube;
    this.stack = stack;
    this.obey = obey;
  }

  /**
   * Suspends the run until the Job has tried, because the run would otherwise always initialise the server
   * first.
   */
  async tick(due: boolean, run: ChildProcess): Promise<void> {
    if (!due || this.broken) return;
    this.broken = true;
    signalRun(run, "SIGSTOP");
    try {
      await startInitJob(this.kube);
      this.said = await initJobSaid(this.kube);
    } finally {
      signalRun(run, "SIGCONT");
    }
  }

  /** @throws Error if the run succeeds on a store that the Job has initialised */
  async settle(run: PulumiRun): Promise<void> {
    if (this.said !== "initialised") return;
    if (run.code === 0)
      throw new Error("the run claims success, and the Job has initialised the server beside it");
    await this.heal();
    let last = run;
    for (let refusals = 0; last.code !== 0 && refusals < REFUSALS; refusals++) {
      if (!(await this.obey(this.kube, last.output))) return;
      last = await this.stack.up();
    }
  }

  async heal(): Promise<void> {
    if (this.broken) await removeInitJob(this.kube);
  }
}

/** Returns the command that a run's output tells the user to enter, if there is one. */
export function toldCommand(output: string): string | undefined {
  return (EMPTY_STORE.exec(output) ?? PUT_BACK.exec(output))?.[0];
}

/** Follows the remedy in a refusal. @returns false if the refusal names no command */
export async function doAsTold(
  kube: KubeClient,
  output: string,
  enter: (command: string) => Promise<void> = enterInShell,
): Promise<boolean> {
  const command = toldCommand(output);
  if (command === undefined) return false;
  await enter(command);
  if (!EMPTY_STORE.test(command)) return true;
  // The remedy also says to delete the pod.
  await kube.remove(`${podsPath(SOURCE_NAMESPACE)}/${POD}`);
  await untilReady(kube, POD, `${POD} to start again on an empty volume`);
  return true;
}

/** Runs a command as if it were pasted into a terminal. @throws Error with kubectl's message */
async function enterInShell(command: string): Promise<void> {
  const PATH = `${dirname(toolPath("kubectl"))}:${process.env["PATH"] ?? ""}`;
  await promisify(execFile)("/bin/sh", ["-c", command], {
    env: { ...process.env, PATH },
    timeout: SECONDS * 1000,
  });
}
