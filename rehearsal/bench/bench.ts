import { mkdirSync, writeFileSync } from "node:fs";
import { cpus, loadavg } from "node:os";
import { join } from "node:path";
import { kubeClient, loadKubeConfig, type KubeClient } from "../../components/cluster/kubeClient.ts";
import { readJournal, isEntryOf } from "../../components/cluster/journal.ts";
import type { Stage } from "../../components/config/configSchema.ts";
import { statefulSetsPath } from "../../components/cluster/paths.ts";
import { statefulSetView } from "../../components/cluster/readWorkload.ts";
import { expectedOutageSeconds, measuredStore } from "../../components/run/expectedOutage.ts";
import { until } from "../../components/run/until.ts";
import { cacheDir } from "../tools/cache.ts";
import { kubeconfigPath, up } from "../cluster/cluster.ts";
import { endThrowAwayOnSignal } from "../scenarios/interrupt.ts";
import { leakedPlaces } from "../claims/leaks/leakedPlaces.ts";
import { readLoadLog, startLoad, type RunningLoad } from "../load/clientLoad.ts";
import { longestOutage, type LoadLog } from "../load/loadLog.ts";
import { failureReason } from "../pulumi/errorLines.ts";
import { runStages } from "../pulumi/runStages.ts";
import { PulumiStack, type PulumiRun } from "../pulumi/pulumiStack.ts";
import { installSource, removeSource } from "../source/install.ts";
import { unsealOnce } from "../source/sealValues.ts";
import { SOURCE_NAMESPACE } from "../objects/namespaces.ts";
import { installCrds } from "../standins/crds/installCrds.ts";
import { startHelmController } from "../standins/helmController/start.ts";
import { ensureTools, toolPath } from "../tools/tools.ts";
import {
  describeLongSteps,
  describeOutageBySteps,
  benchTable,
  describeCopyRate,
  type BenchRow,
  type Measured,
  type MeasuredRollback,
} from "./benchTable.ts";
import { parseBenchOptions, USAGE, type BenchOptions } from "./benchOptions.ts";
import { migrateByHand, readServerConfig } from "./handMove.ts";
import { watchPeakMemory } from "./peakMemory.ts";
import { prepareRepeat } from "./repeatOutage.ts";
import { rehearseIn, totalSeconds, wholeMigrationTable, type TimedMigration } from "./wholeMigration.ts";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { runCommand } from "../tools/runCommand.ts";
import { amount } from "../../components/text/text.ts";
import { distantKubeconfig } from "../cluster/slowLink.ts";
import { deriveState } from "../../components/run/state/deriveState.ts";
import { waiveTransitCache } from "../scenarios/stackConfig.ts";

const started = Date.now();
/**
 * The client uses OpenBao's main Service in both measurements, because the manual migration changes no Helm
 * values and therefore does not update the Ingress. It overwrites one secret, so that later runs do not get a larger store.
 */
const LOAD_OPTIONS = { byIngress: false, intervalMs: 50, overwrites: true };
/** The unseal hook sleeps only briefly, as docs/performance.md advises. */
const QUICK_HOOK = ["/bin/sh", "-c", unsealOnce(0.1)];
/** Timeout for the client's first acknowledged write after a migration. */
const WRITE_SECONDS = 60;

function log(line: string): void {
  console.log(`[${((Date.now() - started) / 1000).toFixed(0).padStart(4)} s] ${line}`);
}

async function benchOutage(options: BenchOptions): Promise<void> {
  await ensureTools(log);
  await up(log, [options.openbao]);
  process.env["KUBECONFIG"] = kubeconfigPath();
  const config = loadKubeConfig();
  const kube = kubeClient(config);
  await installCrds(config);
  const controller = await startHelmController(kubeconfigPath(), { helm: toolPath("helm") });
  const rows: BenchRow[] = [];
  try {
    for (const keys of options.sizes) {
      rows.push(await measure(kube, keys, options));
      console.log(benchTable(rows));
    }
  } finally {
    await controller.stop();
  }
  if (options.method === "migrate")
    for (const who of ["hand", "program"] as const) log(describeCopyRate(rows, who));
  const timing = `program with performance_multiplier ${options.config.performanceMultiplier}`;
  log(
    `${cpus().length} cores, load average ${loadavg()[0]?.toFixed(1)}; ${timing}; ${amount(options.runs, "run")} for each size`,
  );
}

async function benchWholeMigration({ runs, beside, rehearsalFlags }: BenchOptions): Promise<void> {
  const rehearse = async (checkout: string) => {
    log(`running the default rehearsal of ${checkout}`);
    const run = await rehearseIn(checkout, rehearsalFlags);
    log(`its migration took ${totalSeconds(run).toFixed(0)} s`);
    return run;
  };
  // The other version runs first, so that no time is lost if it refuses an option.
  const other = beside === undefined ? undefined : await rehearse(beside);
  const own: TimedMigration[] = [];
  while (own.length < runs) own.push(await rehearse(PROJECT_ROOT));
  console.log(wholeMigrationTable(own, other));
}

async function measure(kube: KubeClient, keys: number, options: BenchOptions): Promise<BenchRow> {
  const { runs, sameStore, beside, method } = options;
  const runDir = cacheDir("runs", `bench-${new Date().toISOString().replace(/[:.]/g, "-")}`);
  mkdirSync(runDir, { recursive: true, mode: 0o700 });
  await reinstallSource(kube, keys, options);
  const hand = method === "migrate" ? await measureManualMigration(kube, runDir) : undefined;
  if (hand !== undefined)
    log(`${keys} keys by hand: outage ${(hand.outageMs / 1000).toFixed(1)} s, copy ${hand.copySeconds} s`);
  const program = [];
  const other = [];
  const oldConfig = await readServerConfig(kube);
  // The outage can only be repeated while there is a single node.
  const lastStage = sameStore || beside !== undefined ? "cutover" : "verify";
  let stack: PulumiStack | undefined;
  let stagesSeconds = NaN;
  for (let run = 1; run <= runs; run++) {
    const folder = join(runDir, String(run));
    let migrate: () => Promise<unknown>;
    if (sameStore && stack !== undefined) migrate = await prepareRepeat(kube, stack, oldConfig);
    else {
      if (run > 1) await reinstallSource(kube, keys, options);
      const fresh = (stack = await newStack(folder, options));
      migrate = async () => {
        const stages = await runStages(fresh, kube, { kill: false, method, until: lastStage }, log);
        stagesSeconds = totalSeconds({ stages });
      };
    }
    const one = await measureProgram(kube, folder, migrate);
    log(`${keys} keys by program: outage ${(one.outageMs / 1000).toFixed(1)} s`);
    program.push(one);
    if (beside === undefined) continue;
    const otherResult = await measureProgram(
      kube,
      `${folder}-beside`,
      await prepareRepeat(kube, stack, oldConfig, beside),
    );
    log(`${keys} keys by the other version: outage ${(otherResult.outageMs / 1000).toFixed(1)} s`);
    other.push(otherResult);
  }
  const estimateSeconds = method === "migrate" ? await readEstimate(kube) : NaN;
  const rollback = await measureRollback(kube, join(runDir, "back"), stack!, lastStage);
  const { entries } = program[0]!;
  const row = { keys, entries, hand, program, other, rollback, estimateSeconds, lastStage, stagesSeconds };
  writeFileSync(join(runDir, "bench.json"), JSON.stringify(row), { mode: 0o600 });
  return row;
}

/** Returns the estimate that the program gave before the last cutover, when only stage backup had measured the store. */
async function readEstimate(kube: KubeClient): Promise<number> {
  const journal = (await readJournal(kube, SOURCE_NAMESPACE)).filter(({ step }) => step !== "trial-cutover");
  const { hookDelay, cpuLimit } = statefulSetView(
    await kube.get(`${statefulSetsPath(SOURCE_NAMESPACE)}/openbao`),
  );
  const store = measuredStore(deriveState(journal))!;
  log(`the trial's times: ${JSON.stringify(store.times)}`);
  return expectedOutageSeconds(store, { hook: hookDelay, cpuLimit });
}

/** Rolls the last migration back from that stage, and keeps every write. */
async function measureRollback(
  kube: KubeClient,
  runDir: string,
  stack: PulumiStack,
  stage: Stage,
): Promise<MeasuredRollback> {
  const load = await startLoad(runDir, { kube, ...LOAD_OPTIONS });
  const startedMs = Date.now();
  let loadLog: LoadLog;
  let run: PulumiRun;
  try {
    await stack.select(stage, { rollback: true });
    run = await stack.up();
    if (run.code !== 0)
      throw new Error(`the rollback ended with exit code ${run.code}: ${failureReason(run.output)}`);
    await waitForWrite(load);
  } finally {
    loadLog = await load.stop();
  }
  const [outage, journal] = [longestOutage(loadLog), await readJournal(kube, SOURCE_NAMESPACE)];
  log(`the rollback by step: ${describeLongSteps(journal, startedMs)}`);
  log(`the outage of the rollback by step: ${describeOutageBySteps(journal, outage)}`);
  return { seconds: run.seconds, outageMs: outage.lengthMs };
}

async function reinstallSource(
  kube: KubeClient,
  keys: number,
  { storage, openbao, beside, config }: BenchOptions,
): Promise<void> {
  await removeSource({ kube });
  await installSource({
    keys,
    log,
    kube,
    storage,
    ...(storage === "raft" && { mode: "standalone" }),
    openbao: openbao.version,
    forReleased: beside !== undefined,
    values: {
      server: { postStart: QUICK_HOOK, ...(config.jobResources && { resources: config.jobResources }) },
    },
  });
}

async function waitForWrite(load: RunningLoad): Promise<void> {
  const from = Date.now();
  await until("a write to be acknowledged", WRITE_SECONDS, () => {
    const { attempts } = readLoadLog(load.file);
    const written = attempts.some(({ op, ok, startMs }) => op === "write" && ok && startMs > from);
    return Promise.resolve(written ? { value: true } : { seen: "none yet" });
  });
}

async function newStack(runDir: string, options: BenchOptions): Promise<PulumiStack> {
  const kubeconfig = await distantKubeconfig(kubeconfigPath(), options.roundTripMs);
  const config = {
    ...options.config,
    ...waiveTransitCache(options),
    ...(options.method === "none" && { carry: "none", snapshot: { file: join(runDir, "source.snap") } }),
    inventory: { volatile: ["secret/load/"] },
  };
  return new PulumiStack({ runDir, kubeconfig, config, log });
}

async function measureManualMigration(kube: KubeClient, runDir: string): Promise<Measured> {
  const load = await startLoad(runDir, { kube, ...LOAD_OPTIONS });
  let loadLog: LoadLog | undefined;
  try {
    // Stop the client load while the server is still on Raft, so that the return to the old store is not
    // measured.
    const { copySeconds } = await migrateByHand(kube, async () => {
      await waitForWrite(load);
      loadLog = await load.stop();
    });
    return { outageMs: longestOutage(loadLog!).lengthMs, copySeconds };
  } finally {
    // The load's open connection would keep this process alive.
    if (loadLog === undefined) await load.stop();
  }
}

async function measureProgram(
  kube: KubeClient,
  runDir: string,
  migrate: () => Promise<unknown>,
): Promise<Measured & { readonly entries: number }> {
  const load = await startLoad(runDir, { kube, ...LOAD_OPTIONS });
  const startedMs = Date.now();
  const endMemoryWatch = watchPeakMemory();
  let loadLog: LoadLog;
  try {
    await migrate();
    await waitForWrite(load);
  } finally {
    log(`the peak memory of each server process: ${endMemoryWatch().join(" MiB, ")} MiB`);
    loadLog = await load.stop();
  }
  const journal = await readJournal(kube, SOURCE_NAMESPACE);
  const carryFacts = journal.find(isEntryOf("carry", "done"))?.observed ?? {};
  const outage = longestOutage(loadLog);
  log(`the run by step: ${describeLongSteps(journal, startedMs)}`);
  log(`the outage by step: ${describeOutageBySteps(journal, outage)}`);
  // Scan for leaks only after the run. The continuous watches of the cluster tests would distort the
  // measurement.
  const leaked = await leakedPlaces({ kube, runDir, throwAway: true });
  if (leaked.length > 0) throw new Error(`a secret leaked into ${leaked.join(", ")}`);
  return {
    outageMs: outage.lengthMs,
    copySeconds: Number(carryFacts.copySeconds),
    entries: Number(carryFacts.copied),
  };
}

runCommand(async (args) => {
  if (args.includes("--help")) return console.log(USAGE);
  const options = parseBenchOptions(args);
  endThrowAwayOnSignal(log);
  log(`the round trip between the program and the API server is lengthened by ${options.roundTripMs} ms`);
  if (options.parts.includes("outage")) await benchOutage(options);
  if (options.parts.includes("migration")) await benchWholeMigration(options);
});
