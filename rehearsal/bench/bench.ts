import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { cpus, loadavg } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { kubeClient, loadKubeConfig, type KubeClient } from "../../components/cluster/kubeClient.ts";
import { readJournal, isEntryOf } from "../../components/cluster/journal.ts";
import {
  DEFAULT_PERFORMANCE_MULTIPLIER,
  raftClusterKeys,
} from "../../components/config/raftClusterConfig.ts";
import { statefulSetsPath } from "../../components/cluster/paths.ts";
import { statefulSetView } from "../../components/cluster/readWorkload.ts";
import { expectedOutageSeconds, measuredStore } from "../../components/run/expectedOutage.ts";
import { until } from "../../components/run/until.ts";
import { cacheDir } from "../tools/cache.ts";
import { kubeconfigPath, up } from "../cluster/cluster.ts";
import { findOpenBao, type OpenBaoBuild } from "../cluster/openBaoBuild.ts";
import { endThrowAwayOnSignal } from "../scenarios/interrupt.ts";
import { leakedPlaces } from "../claims/leaks/leakedPlaces.ts";
import { readLoadLog, startLoad, type RunningLoad } from "../load/clientLoad.ts";
import { longestOutage, type LoadLog } from "../load/loadLog.ts";
import { failureReason } from "../pulumi/errorLines.ts";
import { runStages } from "../pulumi/runStages.ts";
import { PulumiStack } from "../pulumi/pulumiStack.ts";
import { installSource, removeSource } from "../source/install.ts";
import { unsealOnce } from "../source/sealValues.ts";
import { OPENBAO_VERSION, PEBBLEDB_VERSION } from "../objects/names.ts";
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
} from "./benchTable.ts";
import { migrateByHand, readServerConfig } from "./handMove.ts";
import { watchPeakMemory } from "./peakMemory.ts";
import { prepareRepeat } from "./repeatOutage.ts";
import { rehearseIn, totalSeconds, wholeMigrationTable, type TimedMigration } from "./wholeMigration.ts";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { runCommand } from "../tools/runCommand.ts";
import { amount } from "../../components/text/text.ts";
import { distantKubeconfig } from "../cluster/slowLink.ts";
import { roundTripProblem } from "../options/roundTrip.ts";
import { deriveState } from "../../components/run/state/deriveState.ts";
import { type SourceStorageKind, REHEARSED_METHODS } from "../options/rehearsedMethod.ts";
import { waiveTransitCache } from "../scenarios/stackConfig.ts";

const USAGE = `npm run bench -- [--sizes 1000,10000,100000] [--runs N] [--same-store] [--beside CHECKOUT] [--openbao BINARY]
  [--storage file|pebbledb] [--performance-multiplier N] [--only outage|migration] [--round-trip MS] [--cpu-limit MILLICORES]
Measures the cutover on the throw-away cluster, once for each number of KV keys in --sizes. It reports the outage that a
client sees and the copy rate, both for this program and for a manual migration (scale to 0, bao operator migrate, start,
unseal, with OpenBao's default Raft timing). Then it measures the outage of a rollback that keeps every write.
Finally it runs the default rehearsal, and reports how long its migration takes from the first preview to the end of land.
--only measures only the outage, or only the whole migration. --sizes, --same-store, --storage, --openbao, --cpu-limit and
  --performance-multiplier apply only to the outage.
--runs (1 to 100, default 1) repeats the program's migration, each time on a new store, and reports the median.
--same-store runs one complete migration, and then repeats only the steps from the stop to the unseal on the same store.
--beside repeats those steps after each run with another checkout of the program, whose packages must be installed.
  It also runs the default rehearsal of that checkout once.
--round-trip (0 to 1000, default 0) adds that many milliseconds between the program and the API server, as for a remote
  operator. The client and the manual migration are not delayed. To rehearse, --beside needs a version with this option.
--cpu-limit (100 to 9999, default none) limits the CPU of the server and of the program's Jobs.
--storage is the storage of the source (default file).
--openbao is the version or the binary of another OpenBao.
--performance-multiplier sets the config key performanceMultiplier (1 to 10, default 1; OpenBao's default is 5).`;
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

const PARTS = ["outage", "migration"] as const;

interface BenchOptions {
  /** What is measured. */
  readonly parts: readonly (typeof PARTS)[number][];
  readonly sizes: readonly number[];
  /** How many times the program migrates a store of each size. */
  readonly runs: number;
  /** If true, each run after the first repeats only the steps of the outage, on the same store. */
  readonly sameStore: boolean;
  /** Folder with a checkout of another version of the program, to compare with. @default none */
  readonly beside: string | undefined;
  /** The round trip time that is added between the program and the API server, in milliseconds. */
  readonly roundTripMs: number;
  readonly storage: SourceStorageKind;
  readonly openbao: OpenBaoBuild;
  /** Config values for the program's Pulumi stack. */
  readonly config: { readonly performanceMultiplier: number; readonly jobResources?: object };
}

/**
 * Parses the command line.
 * @throws Error unless each size is from 10 to 200000, `--runs` from 1 to 100, and the multiplier from 1 to
 * 10
 */
function parseBenchOptions(args: readonly string[]): BenchOptions {
  const { values } = parseArgs({
    args: [...args],
    options: {
      sizes: { type: "string", default: "1000,10000,100000" },
      runs: { type: "string", default: "1" },
      "same-store": { type: "boolean", default: false },
      "round-trip": { type: "string", default: "0" },
      "cpu-limit": { type: "string" },
      only: { type: "string" },
      beside: { type: "string" },
      storage: { type: "string", default: "file" },
      openbao: { type: "string" },
      "performance-multiplier": { type: "string", default: String(DEFAULT_PERFORMANCE_MULTIPLIER) },
    },
  });
  const sizes = values.sizes.split(",").map((text) => {
    const size = Number(text);
    if (/^\d+$/.test(text) && size >= 10 && size <= 200_000) return size;
    throw new Error(`--sizes ${JSON.stringify(values.sizes)}: expected numbers from 10 to 200000\n${USAGE}`);
  });
  const runs = Number(values.runs);
  if (!/^\d+$/.test(values.runs) || runs < 1 || runs > 100)
    throw new Error(`--runs ${JSON.stringify(values.runs)}: expected 1 to 100\n${USAGE}`);
  const parts = PARTS.filter((part) => part === (values.only ?? part));
  if (parts.length === 0)
    throw new Error(`--only ${JSON.stringify(values.only)}: expected outage or migration\n${USAGE}`);
  const storage = REHEARSED_METHODS.migrate.storages.find((one) => one === values.storage);
  if (storage === undefined)
    throw new Error(`--storage ${JSON.stringify(values.storage)}: expected file or pebbledb\n${USAGE}`);
  const openbao = values.openbao ?? (storage === "pebbledb" ? PEBBLEDB_VERSION : OPENBAO_VERSION);
  const distance = roundTripProblem(values["round-trip"]);
  if (distance !== undefined) throw new Error(`${distance}\n${USAGE}`);
  const cpu = values["cpu-limit"];
  if (cpu !== undefined && !/^[1-9]\d{2,3}$/.test(cpu))
    throw new Error(`--cpu-limit ${JSON.stringify(cpu)}: expected 100 to 9999\n${USAGE}`);
  const jobResources = cpu && { requests: { cpu: "10m" }, limits: { cpu: `${cpu}m` } };
  const multiplier = raftClusterKeys.performanceMultiplier.safeParse(
    Number(values["performance-multiplier"]),
  );
  if (multiplier.success)
    return {
      parts,
      sizes,
      runs,
      roundTripMs: Number(values["round-trip"]),
      sameStore: values["same-store"],
      beside: values.beside === undefined ? undefined : resolveCheckout(values.beside),
      storage,
      openbao: findOpenBao("--openbao", openbao, false),
      config: { performanceMultiplier: multiplier.data, ...(jobResources && { jobResources }) },
    };
  throw new Error(
    `--performance-multiplier ${JSON.stringify(values["performance-multiplier"])}: expected 1 to 10\n${USAGE}`,
  );
}

function resolveCheckout(folder: string): string {
  if (["components/steps/launch.mjs", "node_modules"].every((path) => existsSync(join(folder, path))))
    return resolve(folder);
  throw new Error(
    `--beside ${JSON.stringify(folder)}: expected a checkout of this program; run npm ci in it`,
  );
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
  for (const who of ["hand", "program"] as const) log(describeCopyRate(rows, who));
  const timing = `program with performance_multiplier ${options.config.performanceMultiplier}`;
  log(
    `${cpus().length} cores, load average ${loadavg()[0]?.toFixed(1)}; ${timing}; ${amount(options.runs, "run")} for each size`,
  );
}

async function benchWholeMigration({ runs, beside, roundTripMs }: BenchOptions): Promise<void> {
  const rehearse = async (checkout: string) => {
    log(`running the default rehearsal of ${checkout}`);
    const run = await rehearseIn(checkout, roundTripMs);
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
  const { runs, sameStore, beside } = options;
  const runDir = cacheDir("runs", `bench-${new Date().toISOString().replace(/[:.]/g, "-")}`);
  mkdirSync(runDir, { recursive: true, mode: 0o700 });
  await reinstallSource(kube, keys, options);
  const hand = await measureManualMigration(kube, runDir);
  log(`${keys} keys by hand: outage ${(hand.outageMs / 1000).toFixed(1)} s, copy ${hand.copySeconds} s`);
  const program = [];
  const other = [];
  const oldConfig = await readServerConfig(kube);
  let stack: PulumiStack | undefined;
  for (let run = 1; run <= runs; run++) {
    const folder = join(runDir, String(run));
    let migrate: () => Promise<unknown>;
    if (sameStore && stack !== undefined) migrate = await prepareRepeat(kube, stack, oldConfig);
    else {
      if (run > 1) await reinstallSource(kube, keys, options);
      const fresh = (stack = await newStack(folder, options));
      migrate = () => runStages(fresh, kube, { kill: false, method: "migrate", until: "cutover" }, log);
    }
    const one = await measureProgram(kube, folder, migrate);
    log(`${keys} keys by program: outage ${(one.outageMs / 1000).toFixed(1)} s, copy ${one.copySeconds} s`);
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
  const estimateSeconds = await readEstimate(kube);
  const rollbackMs = await measureRollback(kube, join(runDir, "back"), stack!);
  const row = { keys, entries: program[0]!.entries, hand, program, other, rollbackMs, estimateSeconds };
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

/**
 * Rolls the last migration back in rollback mode keep-writes.
 * @returns the outage of that rollback, in milliseconds
 */
async function measureRollback(kube: KubeClient, runDir: string, stack: PulumiStack): Promise<number> {
  const load = await startLoad(runDir, { kube, ...LOAD_OPTIONS });
  let loadLog: LoadLog;
  try {
    await stack.select("cutover", { rollback: "keep-writes" });
    const { code, output } = await stack.up();
    if (code !== 0) throw new Error(`the rollback ended with exit code ${code}: ${failureReason(output)}`);
    await waitForWrite(load);
  } finally {
    loadLog = await load.stop();
  }
  const outage = longestOutage(loadLog);
  log(
    `the outage of the rollback by step: ${describeOutageBySteps(await readJournal(kube, SOURCE_NAMESPACE), outage)}`,
  );
  return outage.lengthMs;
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
