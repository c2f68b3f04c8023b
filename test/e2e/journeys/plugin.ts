// A user has copied an external secrets plugin into the running pod, so no other server would have it. Each test
// continues where the one before it ended. The official chart is taken from OPENBAO_CHART; without it, the stand-in.
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { delimiter, dirname } from "node:path";
import { kubeClient, loadKubeConfig } from "../../../components/cluster/kubeClient.ts";
import { kubeconfigPath, up } from "../../../rehearsal/cluster/cluster.ts";
import { PulumiStack, type PulumiRun } from "../../../rehearsal/pulumi/pulumiStack.ts";
import { chartFor } from "../../../rehearsal/source/sourceChart.ts";
import { cacheDir } from "../../../rehearsal/tools/cache.ts";
import { clientBinaries, ensureTools, toolPath } from "../../../rehearsal/tools/tools.ts";
import { MOUNT, NOTE, PLUGIN, PluginInstallation } from "../../support/onCluster/pluginInstallation.ts";

export function copiedPlugin(): void {
  const runDir = cacheDir("runs", `plugin-${Date.now()}`);
  let lab: PluginInstallation;
  let stack: PulumiStack;

  async function runUpTo(stage: "cutover" | "replicas" | "verify"): Promise<PulumiRun> {
    await stack.select(stage);
    const [preview, update = preview] = await stack.stage();
    return update;
  }

  function assertPasses({ code, output }: PulumiRun): void {
    assert.equal(code, 0, output.slice(-6000));
  }

  function assertRefuses({ code, output }: PulumiRun, cause: RegExp): void {
    assert.notEqual(code, 0, "the run has passed");
    assert.ok(cause.test(output.replace(/\s+/g, " ")), output.slice(-6000));
  }

  before(async () => {
    await ensureTools(console.log, [...clientBinaries, PLUGIN]);
    await up(console.log);
    mkdirSync(runDir, { recursive: true, mode: 0o700 });
    console.log(`The logs are in ${runDir}`);
    process.env["KUBECONFIG"] = kubeconfigPath();
    process.env["PATH"] = [dirname(toolPath("helm")), process.env["PATH"]].join(delimiter);
    const { charts } = chartFor(process.env["OPENBAO_CHART"], runDir);
    lab = new PluginInstallation(kubeClient(loadKubeConfig()), charts);
    await lab.install();
    const config = { namespace: lab.namespace, delivery: "helm" };
    stack = new PulumiStack({ runDir, kubeconfig: kubeconfigPath(), config, log: console.log });
  });

  after(() => lab?.remove());

  it("refuses before the outage and names the mount, if only the running pod has the plugin", async () => {
    const pod = await lab.firstPodUid();
    assertRefuses(
      await runUpTo("cutover"),
      new RegExp(`${MOUNT}/.{0,80} does not load from plugin_directory`),
    );
    assert.equal(await lab.firstPodUid(), pod);
    assert.deepEqual(await lab.readNote(), { storage: "file", leader: 0, note: NOTE });
  });

  it("passes stage replicas once an init container downloads the plugin", async () => {
    await lab.addInitContainer();
    assertPasses(await runUpTo("replicas"));
  });

  it("refuses stage verify and names the mount, if the followers have lost the plugin since the trial", async () => {
    await lab.withdrawPlugin();
    assertRefuses(await runUpTo("verify"), new RegExp(`No data is lost\\. Affected: ${MOUNT}/ `));
  });

  it("passes stage verify once the plugin is back, and the mount has its data under a new leader", async () => {
    await lab.restorePlugin();
    const before = await lab.readNote();
    assertPasses(await runUpTo("verify"));
    const { leader, ...answer } = await lab.readNote();
    assert.notEqual(leader, before.leader);
    assert.deepEqual(answer, { storage: "raft", note: NOTE });
  });
}
