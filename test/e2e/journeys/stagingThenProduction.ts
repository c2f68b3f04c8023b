// A team migrates staging and then production, which read one base in one repository. Each test continues where the one
// before it ended. The official chart is taken from OPENBAO_CHART; without it, the stand-in.
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { at } from "../../../components/cluster/fields.ts";
import { kubeClient, loadKubeConfig, type KubeClient } from "../../../components/cluster/kubeClient.ts";
import { kubeconfigPath, up } from "../../../rehearsal/cluster/cluster.ts";
import { chartFor } from "../../../rehearsal/source/sourceChart.ts";
import { installCrds } from "../../../rehearsal/standins/crds/installCrds.ts";
import { startHelmController } from "../../../rehearsal/standins/helmController/start.ts";
import { cacheDir } from "../../../rehearsal/tools/cache.ts";
import { clientBinaries, ensureTools, toolPath } from "../../../rehearsal/tools/tools.ts";
import { removeProduction } from "../../support/onCluster/productionServer.ts";
import { Installation } from "../../support/sharedBase/installation.ts";
import { overlayApplier, type OverlayApplier } from "../../support/sharedBase/overlayApplier.ts";
import { BASE_RELEASE, patchOf, SharedRepository } from "../../support/sharedBase/sharedRepository.ts";

export function stagingThenProduction(): void {
  const runDir = cacheDir("runs", `staging-then-production-${Date.now()}`);
  let kube: KubeClient;
  let staging: Installation;
  let production: Installation;
  let both: readonly Installation[] = [];
  let repository: SharedRepository;
  let applier: OverlayApplier;
  let helmController: { stop(): Promise<void> } | undefined;

  async function applyToBoth(): Promise<void> {
    for (const one of both) {
      await applier.apply(one);
      await one.waitForHelm();
    }
  }

  async function runStage(one: Installation, exitCode: number): Promise<string> {
    const [preview, up = preview] = await one.stack.stage();
    assert.equal(up.code, exitCode, up.output.slice(-6000));
    return up.output;
  }

  /** Migrates one installation up to stage land, with its merge, and returns the files that the merge changed. */
  async function migrate(one: Installation): Promise<string[]> {
    const branch = `openbao-raft-${one.name}`;
    const files = {
      helmRelease: BASE_RELEASE,
      patch: patchOf(one),
      networkPolicy: `${one.folder}/networkpolicy-raft.yaml`,
    };
    await one.stack.select("land", { git: { checkout: repository.checkout, branch, push: true, ...files } });
    if (!applier.isFlux) {
      await runStage(one, 0);
      return repository.merge(branch);
    }
    assert.match(await runStage(one, 1), /Flux stays paused until Git has the new Helm values/);
    const changed = await repository.merge(branch);
    await runStage(one, 0);
    return changed;
  }

  function overlayFiles({ folder }: Installation): string[] {
    return ["helm-release-patch", "kustomization", "networkpolicy-raft"].map(
      (name) => `${folder}/${name}.yaml`,
    );
  }

  before(async () => {
    await ensureTools(console.log, clientBinaries);
    await up(console.log);
    mkdirSync(runDir, { recursive: true, mode: 0o700 });
    process.env["KUBECONFIG"] = kubeconfigPath();
    kube = kubeClient(loadKubeConfig());
    await installCrds(kube.config);
    const chart = chartFor(process.env["OPENBAO_CHART"], runDir);
    staging = new Installation(kube, runDir, "staging", 1);
    production = new Installation(kube, runDir, "production", 3, {
      server: { dataStorage: { size: "2Gi" } },
    });
    both = [staging, production];
    repository = new SharedRepository(runDir, both);
    await repository.create(chart.version);
    helmController = await startHelmController(kubeconfigPath(), {
      helm: toolPath("helm"),
      chartsDir: chart.charts,
    });
    applier = await overlayApplier(kube, repository);
    console.log(
      `${applier.isFlux ? "Flux" : "kubectl"} applies the overlays. The repository and the logs are in ${runDir}`,
    );
    await Promise.all(both.map((one) => one.install(applier)));
  });

  after(async () => {
    await applier?.stop();
    await helmController?.stop();
    for (const { namespace } of both) await removeProduction(kube, namespace);
  });

  it("refuses staging's first preview without git.patch, and names production's overlay", async () => {
    await staging.stack.select("network", {
      git: { checkout: repository.checkout, helmRelease: BASE_RELEASE },
    });
    const { code, output } = await staging.stack.preview();
    assert.notEqual(code, 0);
    assert.match(output.replace(/\s+/g, " "), /- shared-files\b.*overlays\/production.*git\.patch/);
  });

  it("lands staging in a new patch, and changes nothing that production's overlay renders", async () => {
    const rendered = repository.render(production);
    assert.deepEqual(await migrate(staging), overlayFiles(staging));
    assert.equal(repository.render(production), rendered);
    await applyToBoth();
    assert.deepEqual(await staging.content(), { storage: "raft", lost: 0 });
  });

  it("keeps production on file storage, with every secret, when its pod restarts after that merge", async () => {
    await production.restart();
    assert.deepEqual(await production.content(), { storage: "file", lost: 0 });
  });

  it("lands production in the patch that it already has, and changes nothing that staging's overlay renders", async () => {
    const rendered = repository.render(staging);
    assert.deepEqual(await migrate(production), overlayFiles(production));
    assert.equal(repository.render(staging), rendered);
    assert.equal(at(repository.valuesIn(patchOf(production)), "server", "dataStorage", "size"), "2Gi");
    await applyToBoth();
    assert.deepEqual(await production.content(), { storage: "raft", lost: 0 });
  });

  it("keeps staging on Raft, with every secret, when its pod restarts after that merge", async () => {
    await staging.restart();
    assert.deepEqual(await staging.content(), { storage: "raft", lost: 0 });
  });

  it("changes no rendered object, HelmRelease or pod when the values move into the base", async () => {
    const state = () =>
      Promise.all(
        both.map(async (one) => [repository.render(one), await one.waitForHelm(), await one.pods()]),
      );
    const before = await state();
    await repository.moveValuesIntoBase();
    await applyToBoth();
    assert.deepEqual(await state(), before);
    const selectsRaft = (file: string) => at(repository.valuesIn(file), "server", "ha", "raft", "enabled");
    assert.deepEqual([BASE_RELEASE, ...both.map(patchOf)].map(selectsRaft), [true, undefined, undefined]);
  });
}
