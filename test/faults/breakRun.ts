import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { FAILPOINT, RECORD_CALLS, REACHED } from "../../components/cluster/failpoint.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { READ_DURATION } from "../../components/gate/report.ts";
import { statefulSetsPath } from "../../components/cluster/paths.ts";
import type { FaultProxy } from "./inject/faultProxy.ts";
import { fillDiskOf, freeDiskOf } from "./inject/fullDisk.ts";
import { killRun } from "../../rehearsal/pulumi/pulumiRuns.ts";
import type { PulumiRun, PulumiStack } from "../../rehearsal/pulumi/pulumiStack.ts";
import { SOURCE_NAMESPACE } from "../../rehearsal/objects/namespaces.ts";
import { parseRecord } from "./chooseFaults.ts";
import { boundedRun } from "./boundedRun.ts";
import { faultText, isOfResources, type Fault, type RunFault } from "./fault.ts";
import { untilReadyOrKeptDown } from "../support/onCluster/podReady.ts";
import { type InjectorActions, FaultInjector } from "./faultInjector.ts";
import { InitJobBeside } from "./initJobBeside.ts";
import { SecondRun, sleepingRun } from "./secondRun.ts";
import type { ClusterFault } from "./clusterFault.ts";
import type { BesideRun } from "./besideRun.ts";
import { scale } from "../../components/server/podControl.ts";

/** The time between two presses of Ctrl-C. */
const SECOND_INTERRUPT_MS = 700;

/** What is needed to inject a fault. */
export interface Breaker {
  readonly stack: PulumiStack;
  readonly runDir: string;
  readonly proxy: FaultProxy;
  /** A client that bypasses the proxy. */
  readonly kube: KubeClient;
  /** @default the real ones */
  readonly injectorActions?: InjectorActions;
}

export interface BrokenRun {
  readonly run: PulumiRun;
  /** False if the run did not reach the fault. */
  readonly reached: boolean;
}

/** Runs one `pulumi up` with one fault. @throws Error if the run hangs */
export function breakRun(breaker: Breaker, fault: Fault): Promise<BrokenRun> {
  if (fault.kind === "proxy") return throughProxy(breaker, fault);
  if (fault.kind === "world") return withClusterFault(breaker, fault);
  if (fault.kind === "run") return withRunFault(breaker, fault);
  return isOfResources(fault.point.step) ? killedAtResource(breaker, fault) : withFailpoint(breaker, fault);
}

async function throughProxy(
  { stack, proxy }: Breaker,
  fault: Extract<Fault, { kind: "proxy" }>,
): Promise<BrokenRun> {
  proxy.arm(fault.fault);
  try {
    const run = await boundedRun(stack.startUp(), faultText(fault));
    return { run, reached: proxy.hit().length > 0 };
  } finally {
    proxy.arm(undefined);
  }
}

/** Kills the run while Pulumi waits for the API server's answer to a change of a resource. */
async function killedAtResource(
  { stack, proxy }: Breaker,
  fault: Extract<Fault, { kind: "failpoint" }>,
): Promise<BrokenRun> {
  const { when, call } = fault.point;
  proxy.arm({ what: `held-${when}`, at: call });
  const started = stack.startUp();
  const held = () => proxy.hit().length > 0;
  try {
    const run = await boundedRun(
      started,
      faultText(fault),
      once(held, () => Promise.resolve(killRun(started.child))),
    );
    return { run, reached: held() };
  } finally {
    proxy.arm(undefined);
  }
}

async function withFailpoint(
  { stack, runDir }: Breaker,
  fault: Extract<Fault, { kind: "failpoint" }>,
): Promise<BrokenRun> {
  const marker = join(runDir, "failpoint-reached");
  rmSync(marker, { force: true });
  const started = stack.startUp({ [FAILPOINT]: faultText(fault), [REACHED]: marker });
  const held = () => fault.point.what === "hold" && existsSync(marker);
  const kill = () => Promise.resolve(killRun(started.child));
  const run = await boundedRun(started, faultText(fault), once(held, kill));
  return { run, reached: existsSync(marker) };
}

async function withRunFault(breaker: Breaker, fault: Extract<Fault, { kind: "run" }>): Promise<BrokenRun> {
  const { started, arrived } = startRecorded(breaker, fault);
  let reached = false;
  const due = () => (reached ||= arrived());
  const run = await boundedRun(
    started,
    faultText(fault),
    once(due, () => act(breaker, started.child, fault.what)),
  );
  if (reached && fault.what === "disk-full") await roomAgain(breaker);
  if (reached && fault.what === "lost-state") await breaker.stack.loseState();
  if (reached && fault.what === "half-state") await refusesHalfState(breaker.stack);
  if (reached && fault.what === "old-state") breaker.stack.takeOldState();
  return { run, reached };
}

/** Frees the disk, and restores the backup of a state file that the full disk left empty, as a user would. */
async function roomAgain({ stack, runDir }: Breaker): Promise<void> {
  await freeDiskOf(join(runDir, "state"));
  stack.repairEmptyState();
}

/**
 * Truncates Pulumi's state, tries a run, and restores the backup. @throws Error if Pulumi accepts the
 * truncated state
 */
async function refusesHalfState(stack: PulumiStack): Promise<void> {
  stack.halveState();
  const run = await stack.up();
  stack.takeOldState();
  if (run.code === 0 || READ_DURATION.test(run.output))
    throw new Error(`pulumi went on with half a state:\n${run.output.slice(-1500)}`);
}

async function withClusterFault(
  breaker: Breaker,
  fault: Extract<Fault, { kind: "world" }>,
): Promise<BrokenRun> {
  const beside = await besideRun(breaker, fault.what);
  const { started, arrived } = startRecorded(breaker, fault);
  try {
    const run = await boundedRun(started, faultText(fault), () => beside.tick(arrived(), started.child));
    await beside.settle?.(run);
    return { run, reached: beside.broken };
  } finally {
    await beside.heal();
  }
}

/** Starts a run that records its calls, so that a fault can be injected at one of them. */
function startRecorded(
  { stack, runDir }: Breaker,
  { step, call }: { readonly step: string; readonly call: number },
) {
  const record = join(runDir, "calls-now");
  rmSync(record, { force: true });
  const started = stack.startUp({ [RECORD_CALLS]: record });
  return { started, arrived: () => hasCall(record, step, call) };
}

async function act(
  { kube, runDir }: Breaker,
  child: Parameters<typeof killRun>[0],
  what: RunFault,
): Promise<void> {
  if (what === "evict") return await evict(kube);
  if (what === "disk-full") return await fillDiskOf(join(runDir, "state"));
  if (!what.startsWith("int-")) killRun(child);
  if (what === "served") return await serveAgain(kube);
  if (!what.startsWith("int-")) return;
  interrupt(child);
  if (what === "int-once") return;
  await delay(SECOND_INTERRUPT_MS);
  interrupt(child);
}

/** Signals the whole process group, as Ctrl-C in a terminal does. */
function interrupt(child: Parameters<typeof killRun>[0]): void {
  if (child.pid === undefined || child.exitCode !== null) return;
  try {
    process.kill(-child.pid, "SIGINT");
  } catch {
    // The run has ended in the meantime.
  }
}

/** Deletes the pods in OpenBao's namespace, which are those of the servers and of the Jobs. */
async function evict(kube: KubeClient): Promise<void> {
  const path = `/api/v1/namespaces/${SOURCE_NAMESPACE}/pods`;
  for (const pod of await kube.list<KubeObject>(path)) {
    // A pod that is already gone needs no eviction.
    await kube.remove(`${path}/${pod.metadata?.name ?? ""}`).catch(() => undefined);
  }
}

/** Starts a stopped server by hand, as somebody on call would. It does nothing outside the outage. */
async function serveAgain(kube: KubeClient): Promise<void> {
  const set = await kube.get<KubeObject & { spec?: { replicas?: number } }>(
    `${statefulSetsPath(SOURCE_NAMESPACE)}/openbao`,
  );
  if (set.spec?.replicas !== 0) return;
  await scale(kube, SOURCE_NAMESPACE, "openbao", 1);
  await untilReadyOrKeptDown(kube, "openbao-0", "openbao-0, started by hand, to be Ready or to end");
}

function hasCall(record: string, step: string, call: number): boolean {
  if (!existsSync(record)) return false;
  return parseRecord(readFileSync(record, "utf8")).some((one) => one.step === step && one.call === call);
}

/** Returns a function that calls `deed` the first time that `due` is true. */
function once(due: () => boolean, deed: () => Promise<void>): () => Promise<void> {
  let done = false;
  return async () => {
    if (done || !due()) return;
    done = true;
    await deed();
  };
}

async function besideRun(breaker: Breaker, what: ClusterFault): Promise<BesideRun> {
  const { kube, stack, runDir, injectorActions } = breaker;
  const second = () => stack.twin(join(runDir, "second"));
  if (what === "second-run") return new SecondRun(await second());
  if (what === "woken-run") return await sleepingRun(await second());
  if (what === "init-job") return new InitJobBeside(kube, stack);
  return new FaultInjector(kube, what, injectorActions);
}
