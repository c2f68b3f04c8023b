import { mkdirSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { readJournal } from "../components/cluster/journal.ts";
import { kubeClient, loadKubeConfig } from "../components/cluster/kubeClient.ts";
import { TEST_BUILD_VERSION } from "../components/run/evidence/testBuild.ts";
import { backendEnv } from "./options/backend.ts";
import { SOURCE_NAMESPACE } from "./objects/namespaces.ts";
import { cacheDir } from "./tools/cache.ts";
import type { OpenBaoBuild } from "./cluster/openBaoBuild.ts";
import { sourceParts, type SourceParts } from "./source/sourceParts.ts";
import { down, kubeconfigPath, up } from "./cluster/cluster.ts";
import { rehearseReseed } from "./scenarios/reseed.ts";
import { endOnSignal, whatIsLeft, haltIfInterrupted } from "./scenarios/interrupt.ts";
import { parseOptions } from "./options/parseOptions.ts";
import type { RehearsalOptions } from "./options/options.ts";
import { removeKeyHolderHomes } from "./keyHolders/keyHolders.ts";
import { useOwnCluster } from "./scenarios/ownCluster.ts";
import { PulumiStack } from "./pulumi/pulumiStack.ts";
import { REHEARSED_METHODS } from "./options/rehearsedMethod.ts";
import { finishRun } from "./report/finishRun.ts";
import { realControllers, stopFluxControllers, type ControllerName } from "./flux/controllers.ts";
import { startFlux } from "./flux/fluxInstall.ts";
import { chartApplier } from "./argoCd/chartApplier.ts";
import { removeSource } from "./source/install.ts";
import { checkoutIn, makePlatformCheckout } from "./source/platformCheckout.ts";
import type { SourceVariant } from "./source/platformFiles.ts";
import { hasRealPart, installCrds } from "./standins/crds/installCrds.ts";
import { startHelmController } from "./standins/helmController/start.ts";
import { stopHelmController } from "./cluster/standIns.ts";
import { ensureTools, throwIfMissing, toolPath } from "./tools/tools.ts";
import { USAGE } from "./options/usage.ts";
import { setUp, type Prepared } from "./scenarios/setUp.ts";
import { rehearseMigrate } from "./scenarios/migrate.ts";
import { KIND_CONTEXT, KindCluster } from "./scenarios/kind.ts";
import { binariesFor, machineLacks, usesKind } from "./scenarios/machine.ts";
import { readLikeness, type Likeness } from "./like/likeness.ts";
import { runCommand } from "./tools/runCommand.ts";
import { refuseProductionCluster } from "./scenarios/productionGuard.ts";
import { saveClusterLogs } from "./report/clusterLogs.ts";
import { causesOf, failureScreen } from "./report/failureScreen.ts";
import { verdict } from "./report/runReport.ts";
import { usesDelivery } from "../components/config/deliveryConfig.ts";

const started = Date.now();

function log(line: string): void {
  console.log(`[${((Date.now() - started) / 1000).toFixed(0).padStart(4)} s] ${line}`);
}

/** @throws Error if this machine lacks a tool or a build of OpenBao that the rehearsal cannot install */
function requireParts(
  options: RehearsalOptions,
  runDir: string,
  onKind: boolean,
  like: Likeness | undefined,
): { parts: SourceParts; builds: OpenBaoBuild[]; binaries: string[] } {
  const parts = sourceParts(options, runDir, like?.values);
  const builds = [parts.openbao, ...(parts.madeBy === undefined ? [] : [parts.madeBy])];
  const binaries = binariesFor(options, builds);
  throwIfMissing(machineLacks(binaries, onKind));
  return { parts, builds, binaries };
}

/**
 * Runs a rehearsal: prepares the tools and a cluster, migrates a real OpenBao with generated content stage by
 * stage, and writes a report.
 * @returns the exit code
 */
async function rehearse(
  options: RehearsalOptions,
  runDir: string,
  kind: KindCluster | undefined,
  like: Likeness | undefined,
): Promise<number> {
  const { backend } = options;
  // Validate the backend settings now, before time is spent on building the tools.
  backendEnv(runDir, backend);
  const { builds, binaries, ...found } = requireParts(options, runDir, kind !== undefined, like);
  let { parts } = found;
  const flux = options.flux ? realControllers() : [];
  // Refuse production's cluster before any cluster is started or changed, and before its credentials are
  // written to the run's folder.
  if (like !== undefined) await refuseProductionCluster(like, options.context, kind);
  if (like !== undefined && options.chart === undefined)
    parts = sourceParts({ ...options, chart: await like.chart(runDir) }, runDir, like.values);
  like?.refuseOtherVersions(parts);
  if (parts.openbao.version === TEST_BUILD_VERSION)
    log(
      `OpenBao ${options.openbao} is not on PATH, so the rehearsal runs the test build ${TEST_BUILD_VERSION}, which counts for every release of 2.7. To run the release itself, pass --openbao FOLDER/bao`,
    );
  const isUsersCluster = options.context !== undefined;
  if (isUsersCluster && kind === undefined) await useOwnCluster(options.context, runDir);
  await ensureTools(log, binaries);
  // The run's duration in the report does not include building the tools.
  const startedAt = new Date().toISOString();
  if (backend !== undefined)
    await new PulumiStack({ runDir, kubeconfig: "", backend, config: {}, log }).refuseExisting();
  if (kind !== undefined) {
    await kind.create();
    process.env["KUBECONFIG"] = kind.kubeconfig;
  } else if (!isUsersCluster) {
    await up(log, builds, options.replicas === 1 && like === undefined ? 1 : undefined);
    process.env["KUBECONFIG"] = kubeconfigPath();
    // Check again, because the cluster may not have answered before `up` repaired it.
    if (like !== undefined) await refuseProductionCluster(like, undefined, undefined);
    // Flux controllers left by a killed run would recreate the objects that are removed below, whichever
    // delivery this run uses.
    await stopFluxControllers();
  }
  const config = loadKubeConfig();
  const kube = kubeClient(config);
  await installCrds(config);
  // Without Flux, the steps run helm themselves. They find it on PATH, as they do for a user.
  const hasHelmRelease = usesDelivery("flux", options);
  if (!hasHelmRelease) {
    process.env["PATH"] = [dirname(toolPath("helm")), process.env["PATH"] ?? ""].join(delimiter);
  }
  // Start the stand-in for helm-controller unless the user's cluster has a real Flux.
  const controller =
    !isUsersCluster || !(await hasRealPart(kube, "helmreleases.helm.toolkit.fluxcd.io"))
      ? await startHelmController(process.env["KUBECONFIG"] ?? "", {
          helm: toolPath("helm"),
          chartsDir: parts.released,
        })
      : undefined;
  try {
    if (controller === undefined && hasHelmRelease && options.chart !== undefined) {
      throw new Error(
        `--chart ${options.chart}: this cluster has Flux's own helm-controller, which installs the chart that Git names; leave --chart out, or use --delivery helm`,
      );
    }
    const isReplaced = !hasHelmRelease || flux.includes("helm-controller");
    if (isReplaced) {
      // The stand-in only uninstalls what an earlier run with Flux left. It is stopped before Helm or the
      // real helm-controller installs the source server, so that only one tool manages the release.
      await removeSource({ kube });
      await controller?.stop();
    }
    const helmController = controller !== undefined && !isReplaced;
    const cluster =
      kind?.description() ?? (isUsersCluster ? `context ${options.context}` : "built on this machine");
    return await migrateSource(
      { options, parts, like, kube, cluster, runDir, startedAt, helmController, log },
      flux,
    );
  } finally {
    await controller?.stop();
    if (options.down && !isUsersCluster) await down(log);
  }
}

/**
 * Installs the source server, runs the scenario that migrates and checks it, and writes the report.
 * @param controllers the real Flux controllers to run
 */
async function migrateSource(prepared: Prepared, controllers: readonly ControllerName[]): Promise<number> {
  const { options, parts, like, kube, runDir } = prepared;
  await removeSource({ kube });
  const { storage, mode, seal, hook, delivery, elsewhere, around, tls, randomIds, names, probe } = options;
  const given = {
    openbao: parts.openbao.version,
    chart: parts.chart.version,
    ...(like !== undefined && { like: like.values }),
    ...(parts.values !== undefined && { values: parts.values }),
  };
  const place = { names, delivery, elsewhere, around };
  const variant: SourceVariant = { storage, mode, seal, hook, probe, ...place, tls, randomIds, ...given };
  const checkout = checkoutIn(runDir);
  await makePlatformCheckout(checkout, variant, "prod and local");
  const flux = options.flux
    ? await startFlux(kube, { runDir, checkout, charts: parts.released, controllers, variant, log })
    : undefined;
  const applier = await chartApplier(kube, options, { chart: parts.chart, checkout, runDir, log });
  try {
    const run = await setUp(prepared, { checkout, variant, flux, applier });
    const scenario = REHEARSED_METHODS[options.method].makesNewKeys ? rehearseReseed : rehearseMigrate;
    const report = await scenario(run);
    await haltIfInterrupted();
    if (verdict(report) === "passed") {
      const notRehearsed = like?.notRehearsed(await readJournal(kube, SOURCE_NAMESPACE)) ?? [];
      await finishRun({ ...report, ...(like && { like: { stack: like.stack, notRehearsed } }) }, runDir, log);
      for (const line of notRehearsed) log(`not rehearsed: ${line}`);
      like?.saveEvidence((await run.stack.outputs())["evidence"]);
      for (const line of report.comparison ?? []) log(line);
      if (report.lastLine !== undefined) log(report.lastLine);
      return 0;
    }
    const clusterLogs = await saveClusterLogs(kube, runDir);
    await finishRun({ ...report, clusterLogs }, runDir, log);
    console.log(
      failureScreen({ stage: report.failure?.stage, causes: causesOf(report) }, clusterLogs, runDir),
    );
    return 1;
  } catch (error) {
    await haltIfInterrupted();
    // This error occurred outside the stages, for example while the source server was installed, so there is
    // no report.
    const causes = [error instanceof Error ? error.message : String(error)];
    console.error(failureScreen({ causes }, await saveClusterLogs(kube, runDir), runDir));
    return 1;
  } finally {
    removeKeyHolderHomes();
    await applier.stop();
    await flux?.stop();
  }
}

/**
 * Stops the helper processes that run on this machine outside the cluster, and removes the key holders'
 * files.
 */
async function stopStandIns(options: RehearsalOptions): Promise<void> {
  removeKeyHolderHomes();
  await stopHelmController();
  if (options.flux) await stopFluxControllers();
}

function optionsFor(
  typed: readonly string[],
  like: Likeness | undefined,
): { options: RehearsalOptions; onKind: boolean } {
  // If an option is given twice, the later one wins, so the user's options override the derived ones.
  const args = [...(like?.derived.words ?? []), ...typed];
  const onKind = usesKind(parseOptions(args), log);
  return { options: parseOptions(onKind ? [...args, "--context", KIND_CONTEXT] : args), onKind };
}

/** Implements --check, which leaves no file behind. */
async function checkMachine(typed: readonly string[]): Promise<void> {
  using scratch = mkdtempDisposableSync(join(tmpdir(), "openbao-rehearsal-"));
  const like = await readLikeness(typed, () => undefined, process.cwd(), scratch.path);
  const { options, onKind } = optionsFor(typed, like);
  requireParts(options, scratch.path, onKind, like);
  console.log("This machine has what the rehearsal needs to start.");
}

runCommand(async (typed) => {
  if (typed.includes("--help")) return console.log(USAGE);
  if (typed.includes("--check")) return checkMachine(typed.filter((word) => word !== "--check"));
  const like = await readLikeness(typed, log);
  const { options, onKind } = optionsFor(typed, like);
  const runDir = cacheDir("runs", new Date().toISOString().replace(/[:.]/g, "-"));
  mkdirSync(runDir, { recursive: true, mode: 0o700 });
  log(`run folder: ${runDir}`);
  const kind = onKind ? new KindCluster(runDir, log, options.keep) : undefined;
  const left = onKind ? "" : whatIsLeft(options.context);
  endOnSignal({ log, left, stopStandIns: () => stopStandIns(options).finally(() => kind?.remove()) });
  try {
    const code = await rehearse(options, runDir, kind, like).finally(haltIfInterrupted);
    if (code !== 0 && !options.down)
      await (kind === undefined ? console.log(`\n${left}`) : kind.offerToKeep());
    return code;
  } finally {
    await kind?.remove();
  }
});
