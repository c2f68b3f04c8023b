import { type ChildProcess, execFile } from "node:child_process";
import type { KubeClient } from "../../components/cluster/kubeClient";
import { initJobSaid, removeInitJob, startInitJob, type InitJobWord } from "./inject/initJob";
import { signalRun } from "../../rehearsal/pulumi/pulumiRuns";
import type { PulumiRun, PulumiStack } from "../../rehearsal/pulumi/pulumiStack";
import type { BesideRun } from "./besideRun";
import { dirname } from "node:path";
import { promisify } from "node:util";
import { podsPath } from "../../components/cluster/paths";
import { SOURCE_NAMESPACE } from "../../rehearsal/objects/namespaces";
import { toolPath } from "../../rehearsal/tools/tools";
import { untilReady } from "../support/podReady";

/** The store may have to go, and then the keys have to be put back: each refusal says what comes next. */
const REFUSALS = 3;

const POD = "openbao-0";
const SECONDS = 60;
/** The commands that a refusal prints: an empty store is taken away, and keys are put back from their copy. */
const EMPTY_STORE = /kubectl (?:--context \S+ )?-n \S+ exec \S+ -- rm -rf(?: \/[-\w./]*\w)+/;
const PUT_BACK =
  /kubectl (?:--context \S+ )?-n \S+ get secret \S+ -o 'jsonpath=[^']+' \| kubectl (?:--context \S+ )?-n \S+ patch secret \S+ --type merge --patch-file \/dev\/stdin/;

/** A vault-config style Job beside a run (hazards I2, F57), and afterwards a person who does what the run's refusal says. */
export class InitJobBeside implements BesideRun {
  broken = false;
  private said: InitJobWord | undefined;

  constructor(
    private readonly kube: KubeClient,
    private readonly stack: Pick<PulumiStack, "up">,
    private readonly obey = doAsTold,
  ) {}

  /** The run sleeps until the Job has tried: awake, it is always the first to reach the empty server. */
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

  /** @throws Error when the run claims success on a store that the Job has made */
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

/** The command that the output of a run tells a person to enter; undefined where it tells of none. */
export function toldCommand(output: string): string | undefined {
  return (EMPTY_STORE.exec(output) ?? PUT_BACK.exec(output))?.[0];
}

/** Does what a refusal says, by its own words. @returns false where it names no command */
export async function doAsTold(
  kube: KubeClient,
  output: string,
  enter: (command: string) => Promise<void> = enterInShell,
): Promise<boolean> {
  const command = toldCommand(output);
  if (command === undefined) return false;
  await enter(command);
  if (!EMPTY_STORE.test(command)) return true;
  // "... and delete the pod".
  await kube.remove(`${podsPath(SOURCE_NAMESPACE)}/${POD}`);
  await untilReady(kube, POD, `${POD} to start again on an empty volume`);
  return true;
}

/** As it is pasted into a terminal. @throws Error with what kubectl said */
async function enterInShell(command: string): Promise<void> {
  const PATH = `${dirname(toolPath("kubectl"))}:${process.env["PATH"] ?? ""}`;
  await promisify(execFile)("/bin/sh", ["-c", command], {
    env: { ...process.env, PATH },
    timeout: SECONDS * 1000,
  });
}
