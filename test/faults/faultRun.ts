import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { RECORD_CALLS } from "../../components/cluster/failpoint.ts";
import type { KubeClient } from "../../components/cluster/kubeClient.ts";
import { saveSourceSnapshot } from "../../rehearsal/scenarios/restore.ts";
import type { FaultProxy } from "./inject/faultProxy.ts";
import { healInjected } from "./inject/heal.ts";
import { startLoad } from "../../rehearsal/load/clientLoad.ts";
import { summarise } from "../../rehearsal/load/loadLog.ts";
import {
  changedNothing,
  selectRunStage,
  stageOrder,
  type RunStage,
} from "../../rehearsal/pulumi/runStages.ts";
import { PulumiStack } from "../../rehearsal/pulumi/pulumiStack.ts";
import { REHEARSED_METHODS } from "../../rehearsal/options/rehearsedMethod.ts";
import { installSource, removeSource } from "../../rehearsal/source/install.ts";
import { makePlatformCheckout } from "../../rehearsal/source/platformCheckout.ts";
import type { SourceVariant } from "../../rehearsal/source/platformFiles.ts";
import { PLATFORM_NAMES, podsOf } from "../../rehearsal/objects/names.ts";
import { finalServers } from "../../rehearsal/options/lastStage.ts";
import { installReseedJob } from "../../rehearsal/source/reseedJob.ts";
import { ONE_KEY, isAutoUnseal } from "../../rehearsal/options/seal.ts";
import { stackConfig, waiveTransitCache } from "../../rehearsal/scenarios/stackConfig.ts";
import { runnerKubeconfig } from "../../rehearsal/scenarios/runnerKubeconfig.ts";
import { SOURCE_NAMESPACE } from "../../rehearsal/objects/namespaces.ts";
import { loudEnv, watchLeaks } from "../support/leaks/leakWatch.ts";
import { startExternalSecrets } from "../../rehearsal/standins/externalSecrets/start.ts";
import { acceptAlerts } from "../../rehearsal/standins/prometheusOperator/alerts.ts";
import { healthOfServers, wholeCluster } from "../support/fixtures/wholeCluster.ts";
import { parseRecord, type RecordedCall } from "./chooseFaults.ts";
import { faultText, resourcesOf, type Fault } from "./fault.ts";
import { keyProblems, lookBefore, unheldClaims, untilServersAreReady } from "./oracles.ts";
import { failoversOf, killLeaders, leaderDeeds } from "./killLeaders.ts";
import type { MovePath } from "./movePath.ts";
import { killAtEveryCall } from "./everyCall.ts";
import { pastGate, runFaultedStage, type FaultedStage } from "./faultedStage.ts";
import type { KubeObject } from "../../components/cluster/kubeObject.ts";
import { serverLog } from "../../rehearsal/cluster/servers.ts";
import { TEST_BUILD_VERSION } from "../../components/run/evidence/testBuild.ts";

/** Writes are spaced out, because every inventory and the final comparison read each acknowledged write. */
const WRITE_EVERY_MS = 200;
/** The interval for --every-call, with which a migration takes an hour. */
const WRITE_SELDOM_MS = 3000;
/** While packets are lost, a wait lasts until its timeout. A short timeout lets the next run start sooner. */
const POD_TIMEOUT_SECONDS = 120;
/** The postStart hook tries only once. With the hook that waits, each follower would take two minutes. */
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
  /** The proxy between the steps and the API server, to which `kubeconfig` points. */
  readonly proxy: FaultProxy;
  readonly faults: ReadonlyMap<RunStage, readonly Fault[]>;
  /** How often the leader is killed after the migration. @default 0 */
  readonly leaderKills?: number;
  /**
   * Replaces `faults` in these stages: a step is killed once before and after each mutating call. @default
   * none
   */
  readonly everyCall?: readonly RunStage[];
  readonly log: (line: string) => void;
}

export interface FaultRunResult {
  readonly stages: readonly FaultedStage[];
  /** All faults of the run in the form of `--faults`, including those that it did not reach. */
  readonly planned: string;
  /** A message for each claim or final check that failed. It is empty if the run passed. */
  readonly failures: readonly string[];
  readonly acknowledged: number;
  /** The seconds that each phase of the run took. */
  readonly phases?: Readonly<Record<string, number>>;
  readonly calls: readonly RecordedCall[];
  /** Milliseconds without an acknowledged write after each kill of a leader. */
  readonly failovers?: readonly number[];
}

/**
 * Migrates a fresh source with the given faults, and checks the result. Failures are returned, not thrown.
 */
export async function faultRun(options: FaultRunOptions): Promise<FaultRunResult> {
  const { kube, runDir, faults } = options;
  mkdirSync(runDir, { recursive: true, mode: 0o700 });
  const phases = phaseClock();
  const stack = await freshSource(options, phases);
  const before = await lookBefore(kube);
  const record = join(runDir, "calls");
  // A reseed has no client load, because the client's token would be lost with the old store.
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

/** Kills the leaders, and returns the times of the kills. An error is added to `failures`. */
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

/** Repairs what an earlier run left broken, and installs a new source. @returns the stack that migrates it */
async function freshSource(options: FaultRunOptions, phases: PhaseClock): Promise<PulumiStack> {
  const { kube, kubeconfig, runDir, keys, seed, log } = options;
  const { method, sops = false, seal = ONE_KEY } = options.path;
  const { storages, makesNewKeys, fromSnapshotFile: isRestored } = REHEARSED_METHODS[method];
  const storage = options.path.storage ?? storages[0];
  const source: SourceVariant = {
    delivery: "flux",
    storage,
    ...(storage === "pebbledb" && { openbao: TEST_BUILD_VERSION }),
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
  // The snapshot must include the sample secret, or the ExternalSecret would find nothing after the restore.
  if (isRestored) await saveSourceSnapshot(kube, runDir, { names: PLATFORM_NAMES });
  await acceptAlerts(kube);
  const others = { method, delivery: "flux", flux: false, elsewhere: false } as const;
  await runnerKubeconfig(kube, others, samples);
  phases.end("install");
  const checkout = join(runDir, "platform");
  await makePlatformCheckout(checkout, source);
  const config = {
    ...(await stackConfig({ ...others, sops, seal, tls: false }, runDir, checkout, samples, log)),
    ...(storage === "pebbledb" && waiveTransitCache({ storage })),
    podTimeoutSeconds: POD_TIMEOUT_SECONDS,
  };
  return new PulumiStack({ runDir, kubeconfig, config, env: loudEnv(watchedFolder(runDir)), log });
}

/** Returns the folder that the leak scan watches. */
function watchedFolder(runDir: string): string {
  return join(runDir, "watched");
}

/** Runs the stages with their faults, and ends at the first stage that cannot be completed. */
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
      // A stage that is repeated after a rollback gets its faults in the repetition.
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
    // The last run must show that nothing is left to change, and the gate would block it while a server is
    // down.
    const pods = podsOf(PLATFORM_NAMES, finalServers({ ...path, replicas: 3 }));
    await untilServersAreReady(kube, pods);
    // Servers that were evicted together become Ready as followers before they elect a leader.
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

/** Writes each server's log to a file in `folder`, for the analysis of a failed run. */
async function keepServerLogs(kube: KubeClient, namespace: string, folder: string): Promise<void> {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const path = `/api/v1/namespaces/${namespace}/pods`;
  const pods = await kube.list<KubeObject>(path, { labelSelector: "component=server" });
  for (const { metadata } of pods) {
    const name = metadata?.name ?? "";
    writeFileSync(join(folder, `${name}.log`), await serverLog(kube, namespace, name), { mode: 0o600 });
  }
}
