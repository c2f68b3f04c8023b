// These tests continue on the cluster after a rehearsal has passed stage land.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { MIGRATION_STAGES } from "../../../components/config/configSchema.ts";
import { kubeClient, loadKubeConfig } from "../../../components/cluster/kubeClient.ts";
import { REHEARSAL_LABEL } from "../../../components/run/evidence/rehearsalLabel.ts";
import { PLATFORM_NAMES, PODS } from "../../../rehearsal/objects/names.ts";
import { SOURCE_NAMESPACE } from "../../../rehearsal/objects/namespaces.ts";
import { cacheDir } from "../../../rehearsal/tools/cache.ts";
import { kubeconfigPath } from "../../../rehearsal/cluster/cluster.ts";
import { loudEnv, watchLeaks, type LeakWatch } from "../../support/leaks/leakWatch.ts";
import { changedNothing } from "../../../rehearsal/pulumi/runStages.ts";
import { PulumiStack } from "../../../rehearsal/pulumi/pulumiStack.ts";
import { installSource, removeSource } from "../../../rehearsal/source/install.ts";
import { shellInPod } from "../../../rehearsal/source/podShell.ts";
import { installCrds } from "../../../rehearsal/standins/crds/installCrds.ts";
import {
  startHelmController,
  type RunningHelmController,
} from "../../../rehearsal/standins/helmController/start.ts";
import { toolPath } from "../../../rehearsal/tools/tools.ts";
import { reportOf, type RehearsedRun } from "../../support/onCluster/rehearsedRun.ts";
import { missingContent, restartDeeds, restartServers } from "../../support/onCluster/restartServers.ts";

/** With this config, a stack uses the evidence of the rehearsal's stack dev. */
const DEV = { rehearsal: { stack: "organization/openbao-migration/dev" } };

export function reportTests(run: () => RehearsedRun): void {
  it("ends its report with the number of compared items and the number of copied storage entries", () => {
    const report = reportOf(run());
    assert.match(report.comparison?.at(-1) ?? "", /^Compared [\d,]+ items: [1-9][\d,]* deleted, /);
    assert.equal(
      report.lastLine,
      `Copied and verified ${report.manifest.entries.toLocaleString("en")} storage entries: 0 lost.`,
    );
  });

  it("reports every stage of the migration, in order", () => {
    assert.deepEqual(
      reportOf(run()).stages.map((stage) => stage.name),
      [...MIGRATION_STAGES],
    );
  });

  it("leaves all three servers with the source server's cluster id (hazards I2, F51)", () => {
    const { before, after } = reportOf(run()).clusterId;
    assert.deepEqual(after.split(", "), [before, before, before]);
  });

  it("loses no ciphertext, although a malformed request preceded each of the client's ciphertexts", () => {
    const { seen = "" } = reportOf(run()).claims.find(({ claim }) => claim.includes("ciphertext")) ?? {};
    assert.match(seen, /^([1-9]\d*) ciphertexts, 0 lost, .*; \1 followed a malformed request/);
  });

  // OpenBao 2.4 serves no reads on a standby, so the client cannot show what an upgrade would bring.
  it("leaves each server with a config that disables standby reads and the cache", () => {
    for (const pod of PODS) {
      const [program, ...args] = shellInPod(kubeClient(loadKubeConfig()), PLATFORM_NAMES, pod);
      const config = execFileSync(program, [...args, "-c", "cat /tmp/storageconfig.hcl"], {
        timeout: 60_000,
      });
      assert.match(config.toString(), /^\s*disable_standby_reads\s*=\s*true\b/m, pod);
      assert.match(config.toString(), /^\s*disable_cache\s*=\s*true\b/m, pod);
    }
  });
}

export function restartTests(run: () => RehearsedRun): void {
  it("keeps all of the source's content after each server, including the leader, has restarted twice", async () => {
    const kube = kubeClient(loadKubeConfig());
    const leader = await restartServers(restartDeeds(kube), 2, console.log);
    assert.deepEqual(await missingContent(kube, leader, run().options), []);
  });
}

/** Replaces the rehearsal's server with one that stands for production, so no other tests can follow these. */
export function productionStackTests(rehearsed: () => RehearsedRun): void {
  describe("stack prod after that rehearsal (hazards F64, F66)", () => productionStack(rehearsed));
}

function productionStack(rehearsed: () => RehearsedRun): void {
  let controller: RunningHelmController | undefined;
  let prod: PulumiStack;
  let watch: LeakWatch;
  const removeLabel = () =>
    kubeClient(loadKubeConfig()).mergePatch(`/api/v1/namespaces/${SOURCE_NAMESPACE}`, {
      metadata: { labels: { [REHEARSAL_LABEL]: null } },
    });
  /** Runs the preview, and joins the lines of its wrapped findings. */
  const run = async (more: Readonly<Record<string, unknown>>) => {
    await prod.select("network", { ...DEV, ...more });
    const { code, output } = await prod.preview();
    return { code, output: output.replace(/\s+/g, " ") };
  };

  before(async () => {
    process.env["KUBECONFIG"] = kubeconfigPath();
    const config = loadKubeConfig();
    const kube = kubeClient(config);
    await installCrds(config);
    controller = await startHelmController(kubeconfigPath(), { helm: toolPath("helm") });
    await removeSource({ kube });
    await installSource({ keys: 30, seed: "prod", log: console.log, kube });
    const watched = cacheDir("runs", `prod-${Date.now()}`);
    watch = await watchLeaks(kube, watched);
    prod = new PulumiStack({
      runDir: rehearsed().runDir,
      kubeconfig: kubeconfigPath(),
      stack: "prod",
      config: {},
      env: loudEnv(watched),
      log: console.log,
    });
  });
  after(() => controller?.stop());

  it("is refused in a namespace that is labelled as a rehearsal", async () => {
    const { code, output } = await run({});
    await removeLabel();
    assert.notEqual(code, 0);
    assert.match(output, /stack-target: namespace "openbao" is labelled as a rehearsal/);
  });

  it("is refused without a rehearsal's evidence, and the refusal names the missing file", async () => {
    const { code, output } = await run({ rehearsal: {} });
    assert.notEqual(code, 0);
    assert.match(output, /rehearsal-evidence: there is no rehearsal\.\w+\.evidence\.json/);
  });

  it("is refused if its plan differs from the rehearsed one, and the refusal names the difference", async () => {
    const { code, output } = await run({ replicas: 5 });
    assert.notEqual(code, 0);
    assert.match(output, /replicas: rehearsed 3, here 5/);
  });

  it("passes stage network with the evidence of stack dev and no waiver, as docs/pulumi.md describes", async () => {
    await prod.select("network", DEV);
    const [preview, up] = await prod.stage();
    assert.match(preview.output, /PASS +rehearsal-evidence +every +run [-0-9a-f]+ of stack \S+\/dev: /);
    assert.equal(up?.code, 0, (up ?? preview).output.slice(-3000));
    assert.equal(changedNothing(await prod.up()), true);
  });

  it("leaks no key, token or value in stage backup, even at the highest verbosity", async () => {
    await prod.select("backup", DEV);
    const { code, output } = await prod.up();
    assert.equal(code, 0, output.slice(-3000));
    assert.deepEqual(await watch.stop(rehearsed().runDir), []);
  });
}
