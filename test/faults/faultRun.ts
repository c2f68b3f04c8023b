import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { RECORD_CALLS } from "../../components/cluster/failpoint";
import type { KubeClient } from "../../components/cluster/kubeClient";
import { saveSourceSnapshot } from "../../rehearsal/scenarios/restore";
import type { FaultProxy } from "./inject/faultProxy";
import { healInjected } from "./inject/heal";
import { startLoad } from "../../rehearsal/load/clientLoad";
import { summarise } from "../../rehearsal/load/loadLog";
import { changedNothing, selectRunStage, stageOrder, type RunStage } from "../../rehearsal/pulumi/runStages";
import { PulumiStack } from "../../rehearsal/pulumi/pulumiStack";
import { REHEARSED_METHODS } from "../../rehearsal/options/rehearsedMethod";
import { installSource, removeSource } from "../../rehearsal/source/install";
import { makePlatformCheckout } from "../../rehearsal/source/platformCheckout";
import type { SourceVariant } from "../../rehearsal/source/platformFiles";
import { PLATFORM_NAMES, podsOf } from "../../rehearsal/objects/names";
import { finalServers } from "../../rehearsal/options/lastStage";
import { installReseedJob } from "../../rehearsal/source/reseedJob";
import { ONE_KEY, isAutoUnseal } from "../../rehearsal/options/seal";
import { stackConfig } from "../../rehearsal/scenarios/stackConfig";
import { runnerKubeconfig } from "../../rehearsal/scenarios/runnerKubeconfig";
import { SOURCE_NAMESPACE } from "../../rehearsal/objects/namespaces";
import { loudEnv, watchLeaks } from "../support/leakWatch";
import { startExternalSecrets } from "../../rehearsal/standins/externalSecrets/start";
import { acceptAlerts } from "../../rehearsal/standins/prometheusOperator/alerts";
import { healthOfServers, wholeCluster } from "../support/fixtures/wholeCluster";
import { parseRecord, type RecordedCall } from "./chooseFaults";
import { faultText, resourcesOf, type Fault } from "./fault";
import { keyProblems, lookBefore, unheldClaims, untilServersAreReady } from "./oracles";
import { failoversOf, killLeaders, leaderDeeds } from "./killLeaders";
import type { MovePath } from "./movePath";
import { killAtEveryCall } from "./everyCall";
import { pastGate, runFaultedStage, type FaultedStage } from "./faultedStage";
import type { KubeObject } from "../../components/cluster/kubeObject";
import { serverLog } from "../../rehearsal/cluster/servers";

/** Each acknowledged write is an item that each inventory of the run reads, and the look at its end. */
const WRITE_EVERY_MS = 200;
/** Where a step dies at every call, the move takes an hour. */
const WRITE_SELDOM_MS = 3000;
/** While packets are lost a wait goes to its bound: the next plain run has to go on from there, sooner. */
const POD_TIMEOUT_SECONDS = 120;
/** The hook that tries once: with the one that waits, each follower of each run would take two minutes. */
const HOOK = "once";

export interface FaultRunOptions {
  readonly kube: KubeClient;
  readonly kubeconfig: string;
  readonly runDir: string;
  readonly keys: number;
  readonly seed: string;
  readonly path: MovePath;
  /** The source's data volumes are small file systems of their own. @default false */
  readonly smallVolumes?: boolean;
  /** Stands between the steps and the API server; `kubeconfig` leads through it. */
  readonly proxy: FaultProxy;
  readonly faults: ReadonlyMap<RunStage, readonly Fault[]>;
  /** So often the leader is killed once the move has ended. @default 0 */
  readonly leaderKills?: number;
  /** In place of `faults`: stages in which a step dies before and after each mutating call, once each. @default none */
  readonly everyCall?: readonly RunStage[];
  readonly log: (line: string) => void;
}

export interface FaultRunResult {
  readonly stages: readonly FaultedStage[];
  /** Every fault of the run, as `--faults` takes them, those of stages that it did not come to as well. */
  readonly planned: string;
  /** Each claim or oracle that did not hold, in words; empty when the run passed. */
  readonly failures: readonly string[];
  readonly acknowledged: number;
  /** Seconds of each part of the run: where its time goes. */
  readonly phases?: Readonly<Record<string, number>>;
  readonly calls: readonly RecordedCall[];
  /** Milliseconds without an acknowledged write after each kill of a leader. */
  readonly failovers?: readonly number[];
}

/** One whole move from a fresh source, with the faults given, and every oracle at its end. Never throws for a finding. */
export async function faultRun(options: FaultRunOptions): Promise<FaultRunResult> {
  const { kube, runDir, faults } = options;
  mkdirSync(runDir, { recursive: true, mode: 0o700 });
  const phases = phaseClock();
  const stack = await freshSource(options, phases);
  const before = await lookBefore(kube);
  const record = join(runDir, "calls");
  // Its token ends with the store that a reseed gives up.
  const load = REHEARSED_METHODS[options.path.method].makesNewKeys
    ? undefined
    : await startLoad(runDir, {
        kube,
        intervalMs: options.everyCall === undefined ? WRITE_EVERY_MS : WRITE_SELDOM_MS,
      });
  const leaks = await watchLeaks(kube, watchedFolder(runDir));
  phases.end("start");
  const { stages, failures, noChange } = await moveWithFaults(options, stack, record, phases);
  const killedAt = failures.length > 0 ? [] : await leadersKilled(options, failures);
  phases.end("leaders");
  const found = (error: unknown) => [textOf(error)];
  const seen = await load?.stop().catch((error: unknown) => void failures.push(textOf(error)));
  if (failures.length === 0)
    failures.push(...(await unheldClaims({ ...options, stack, before, seen, noChange })));
  failures.push(...(await keyProblems({ ...options, before }).catch(found)));
  failures.push(...(await leaks.stop(runDir).catch(found)));
  if (failures.length > 0)
    await keepServerLogs(kube, SOURCE_NAMESPACE, join(runDir, "servers")).catch((error: unknown) =>
      failures.push(`the servers' logs could not be kept: ${String(error)}`),
    );
  phases.end("look");
  return {
    stages,
    planned: [...faults.values()].flat().map(faultText).join(" "),
    failures,
    acknowledged: seen === undefined ? 0 : summarise(seen).acknowledged,
    ...(seen !== undefined && killedAt.length > 0 && { failovers: failoversOf(seen, killedAt) }),
    phases: phases.seconds,
    calls: stages.length === 0 && failures.length === 0 ? parseRecord(readFileSync(record, "utf8")) : [],
  };
}

/** Adds to `failures` why they could not be killed so often. */
async function leadersKilled(
  { kube, leaderKills = 0, log }: FaultRunOptions,
  failures: string[],
): Promise<number[]> {
  try {
    return leaderKills === 0 ? [] : await killLeaders(leaderDeeds(kube), leaderKills, log);
  } catch (error) {
    failures.push(textOf(error));
    return [];
  }
}

/** What a run that failed left broken is mended, its source removed, and a new one made. @returns the stack that moves it */
async function freshSource(options: FaultRunOptions, phases: PhaseClock): Promise<PulumiStack> {
  const { kube, kubeconfig, runDir, keys, seed, log } = options;
  const { method, sops = false, seal = ONE_KEY } = options.path;
  const { storages, makesNewKeys, fromSnapshotFile: isRestored } = REHEARSED_METHODS[method];
  const storage = options.path.storage ?? storages[0];
  const source: SourceVariant = {
    delivery: "flux",
    storage,
    seal,
    smallVolumes: options.smallVolumes === true,
    ...(!isAutoUnseal(seal) && { hook: HOOK }),
  };
  await healInjected(kube);
  await removeSource({ kube });
  phases.end("remove");
  await installSource({ keys, seed, log: () => undefined, kube, ...source });
  if (makesNewKeys) await installReseedJob(kube, PLATFORM_NAMES);
  const samples = [await startExternalSecrets(kube, PLATFORM_NAMES)];
  // After the sample: what a snapshot at hand lacks is lost, and an ExternalSecret of it would have nothing to read.
  if (isRestored) await saveSourceSnapshot(kube, runDir, { names: PLATFORM_NAMES });
  await acceptAlerts(kube);
  const others = { method, delivery: "flux", flux: false, elsewhere: false } as const;
  await runnerKubeconfig(kube, others, samples);
  phases.end("install");
  const checkout = join(runDir, "platform");
  await makePlatformCheckout(checkout, source);
  const config = {
    ...(await stackConfig({ ...others, sops, seal, tls: false }, runDir, checkout, samples, log)),
    podTimeoutSeconds: POD_TIMEOUT_SECONDS,
  };
  return new PulumiStack({ runDir, kubeconfig, config, env: loudEnv(watchedFolder(runDir)), log });
}

/** Of the leak scan. */
function watchedFolder(runDir: string): string {
  return join(runDir, "watched");
}

/** Every stage, with its faults where it has any; the first that does not end with 0 is the last. */
async function moveWithFaults(
  { runDir, kube, proxy, faults, everyCall, path, log }: FaultRunOptions,
  stack: PulumiStack,
  record: string,
  phases: PhaseClock,
): Promise<{ stages: FaultedStage[]; failures: string[]; noChange: boolean }> {
  const stages: FaultedStage[] = [];
  try {
    const runStages = stageOrder(path);
    for (const [at, name] of runStages.entries()) {
      await selectRunStage(stack, name, path);
      // A stage that comes again after a way back has its faults then.
      const here = runStages.lastIndexOf(name) === at ? faults.get(name) : undefined;
      if (everyCall?.includes(name) === true) {
        const done = await killAtEveryCall(stack, runDir);
        stages.push(done);
        log(`  ${name}: ${done.reached} deaths, ${done.held.length} run(s) held without one`);
      } else if (here === undefined) await cleanStage(stack, proxy, name, record);
      else {
        const done = await runFaultedStage({ stack, runDir, kube, proxy }, here);
        stages.push(done);
        const { fault, reached, plainRuns, said = [] } = done;
        log(`  ${name}: ${fault}, ${reached} of ${done.faults} reached, ${plainRuns} plain run(s)`);
        for (const words of said) log(`    the run said: ${words}`);
      }
      phases.end(name);
    }
    // The gate stops a run while a server is away: that it does says nothing of what a second run would change.
    const pods = podsOf(PLATFORM_NAMES, finalServers({ ...path, replicas: 3 }));
    await untilServersAreReady(kube, pods);
    // All that were evicted at once are Ready as followers before they elect a leader.
    await wholeCluster(healthOfServers(kube, pods), "the last run");
    return { stages, failures: [], noChange: changedNothing(await pastGate(() => stack.up())) };
  } catch (error) {
    return { stages, failures: [textOf(error)], noChange: false };
  }
}

function textOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

type PhaseClock = ReturnType<typeof phaseClock>;

function phaseClock() {
  const seconds: Record<string, number> = {};
  let last = Date.now();
  return {
    seconds,
    end(name: string): void {
      const now = Date.now();
      seconds[name] = Math.round((now - last) / 100) / 10;
      last = now;
    },
  };
}

/** Records each mutating call of its steps, and each change that Pulumi itself makes to a resource. */
async function cleanStage(
  stack: PulumiStack,
  proxy: FaultProxy,
  name: RunStage,
  record: string,
): Promise<void> {
  let call = 0;
  proxy.tell((label) => appendFileSync(record, `${resourcesOf(name)} ${++call} ${label}\n`, { mode: 0o600 }));
  const run = await pastGate(() => stack.startUp({ [RECORD_CALLS]: record }).done);
  proxy.tell(undefined);
  if (run.code !== 0)
    throw new Error(`stage ${name} without a fault ended with ${run.code}:\n${run.output.slice(-1500)}`);
}

/** Writes each server's log into `folder`, one file a pod, for a run whose end is not understood. */
async function keepServerLogs(kube: KubeClient, namespace: string, folder: string): Promise<void> {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const path = `/api/v1/namespaces/${namespace}/pods`;
  const pods = await kube.list<KubeObject>(path, { labelSelector: "component=server" });
  for (const { metadata } of pods) {
    const name = metadata?.name ?? "";
    writeFileSync(join(folder, `${name}.log`), await serverLog(kube, namespace, name), { mode: 0o600 });
  }
}
