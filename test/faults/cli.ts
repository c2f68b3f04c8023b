// npm run faults: migrates a store repeatedly, with seeded faults in each stage. The first run has no fault, and records
// the mutating calls from which the other runs choose. Each result is saved at once, and the cluster is left up.
import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { kubeClient, loadKubeConfig } from "../../components/cluster/kubeClient.ts";
import { cacheDir } from "../../rehearsal/tools/cache.ts";
import { kubeconfigPath, up } from "../../rehearsal/cluster/cluster.ts";
import { API_URL } from "../../rehearsal/cluster/layout.ts";
import { pkiFile, RUNNER } from "../../rehearsal/cluster/pki.ts";
import { kubeconfigThrough, startFaultProxy, type FaultProxy } from "./inject/faultProxy.ts";
import { healInjected } from "./inject/heal.ts";
import { endThrowAwayOnSignal } from "../../rehearsal/scenarios/interrupt.ts";
import { installCrds } from "../../rehearsal/standins/crds/installCrds.ts";
import { startHelmController } from "../../rehearsal/standins/helmController/start.ts";
import { ensureTools, toolPath } from "../../rehearsal/tools/tools.ts";
import { campaignOf, USAGE, type Campaign } from "./campaignOptions.ts";
import { CampaignResults, programOf } from "./campaignResults.ts";
import { chosenRuns, type DoRun } from "./chosenRuns.ts";
import { faultList, faultText } from "./fault.ts";
import { faultMatrix } from "./coverageDoc.ts";
import { faultRun, type FaultRunOptions, type FaultRunResult } from "./faultRun.ts";
import { summaryOf, type NumberedRun } from "./summary.ts";
import { runCommand } from "../../rehearsal/tools/runCommand.ts";
import { TEST_BUILD_VERSION } from "../../components/run/evidence/testBuild.ts";

const started = Date.now();

function log(line: string): void {
  console.log(`[${((Date.now() - started) / 1000).toFixed(0).padStart(5)} s] ${line}`);
}

async function campaign(what: Campaign): Promise<number> {
  await ensureTools(log);
  await up(log, what.path.storage === "pebbledb" ? [{ version: TEST_BUILD_VERSION }] : undefined);
  process.env["KUBECONFIG"] = kubeconfigPath();
  const config = loadKubeConfig();
  const kube = kubeClient(config);
  endThrowAwayOnSignal(log, () => healInjected(kube));
  await installCrds(config);
  const controller = await startHelmController(kubeconfigPath(), { helm: toolPath("helm") });
  const folder = cacheDir("runs", `faults-${new Date().toISOString().replace(/[:.]/g, "-")}`);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const { keys, seed, path, pairs, smallVolumes, leaderKills = 0, everyCall } = what;
  const file =
    what.named === undefined ? cacheDir("faults", `seed-${seed}.jsonl`) : join(folder, "results.jsonl");
  const results = new CampaignResults(
    file,
    { program: programOf(), keys, path, pairs, smallVolumes, steps: what.steps },
    what.goOn,
  );
  log(`results: ${file}`);
  const proxy = await proxyBeforeCluster();
  const kubeconfig = join(folder, "kubeconfig");
  kubeconfigThrough(proxy, readFileSync(kubeconfigPath(), "utf8"), kubeconfig);
  const run = async (number: number, faults: FaultRunOptions["faults"]): Promise<NumberedRun> => {
    const runDir = join(folder, `run-${number}`);
    const at = Date.now();
    const result = await held(faults, () =>
      faultRun({
        kube,
        kubeconfig,
        proxy,
        runDir,
        keys,
        seed,
        path,
        smallVolumes,
        faults,
        leaderKills,
        log,
        ...(everyCall !== undefined && { everyCall }),
      }),
    );
    const done = { run: number, seconds: (Date.now() - at) / 1000, result };
    const good = result.failures.length === 0;
    log(
      `run ${number}: ${good ? "holds" : `FAILS: ${result.failures.join("; ")}`} (${done.seconds.toFixed(0)} s)`,
    );
    // Hundreds of runs would fill the disk, so only a failed run's folder is kept.
    if (good) rmSync(runDir, { recursive: true, force: true });
    return done;
  };
  try {
    const done =
      what.named === undefined
        ? await chosenRuns(what, results, run, log)
        : [await named(what.named, results, run)];
    for (const line of [...summaryOf(done, what, results.calls()), ...results.apart()]) log(line);
    return done.length > 0 && done.every(({ result }) => result.failures.length === 0) ? 0 : 1;
  } finally {
    await healInjected(kube);
    await proxy.stop();
    await controller.stop();
  }
}

async function named(
  faults: FaultRunOptions["faults"],
  results: CampaignResults,
  run: DoRun,
): Promise<NumberedRun> {
  const { result, ...done } = await run(1, faults);
  // A run that never reached a named fault has not tested it, and so counts as failed.
  const missed = result.stages.filter((stage) => stage.faults > 0 && stage.reached === 0);
  const failures = [...result.failures, ...missed.map(({ fault }) => `${fault} was not reached`)];
  const judged = { ...done, result: { ...result, failures } };
  results.add(judged);
  return judged;
}

/** Turns an error into a failed run, so that it does not end a campaign of several hours. */
async function held(
  faults: FaultRunOptions["faults"],
  work: () => Promise<FaultRunResult>,
): Promise<FaultRunResult> {
  try {
    return await work();
  } catch (error) {
    const planned = [...faults.values()].flat().map(faultText).join(" ");
    const failures = [error instanceof Error ? error.message : String(error)];
    return { stages: [], planned, failures, acknowledged: 0, calls: [] };
  }
}

/**
 * Starts the proxy with the API server's own certificate. It forwards requests as the user that runs Pulumi.
 */
function proxyBeforeCluster(): Promise<FaultProxy> {
  const file = (name: string) => readFileSync(pkiFile(name));
  return startFaultProxy({
    upstream: API_URL,
    client: { keepAlive: true, ca: file("ca.crt"), cert: file(`${RUNNER}.crt`), key: file(`${RUNNER}.key`) },
    server: { cert: file("apiserver.crt"), key: file("apiserver.key") },
  });
}

runCommand(async (words) => {
  if (words.includes("--help")) return console.log(USAGE);
  const what = campaignOf(words);
  if (what === undefined) console.log([faultMatrix(), ...faultList()].join("\n"));
  else return await campaign(what);
});
