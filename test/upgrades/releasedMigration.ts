// A migration on the throw-away cluster that a released version of the program runs.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { FAILPOINT } from "../../components/cluster/failpoint.ts";
import { currentEntries, readJournal } from "../../components/cluster/journal.ts";
import { kubeClient, loadKubeConfig, type KubeClient } from "../../components/cluster/kubeClient.ts";
import { PROJECT_ROOT } from "../../components/config/projectRoot.ts";
import { kubeconfigPath, up } from "../../rehearsal/cluster/cluster.ts";
import { SOURCE_NAMESPACE } from "../../rehearsal/objects/namespaces.ts";
import { PulumiStack, type PulumiRun } from "../../rehearsal/pulumi/pulumiStack.ts";
import { stackConfig } from "../../rehearsal/scenarios/stackConfig.ts";
import { installSource, removeSource } from "../../rehearsal/source/install.ts";
import { checkoutIn, makePlatformCheckout } from "../../rehearsal/source/platformCheckout.ts";
import {
  HELM_RELEASE_FILE,
  RAFT_POLICY_FILE,
  REPLICA_FLOOR_FILE,
  VARIABLES_FILE,
} from "../../rehearsal/source/platformFiles.ts";
import { installCrds } from "../../rehearsal/standins/crds/installCrds.ts";
import { startHelmController } from "../../rehearsal/standins/helmController/start.ts";
import { cacheDir } from "../../rehearsal/tools/cache.ts";
import { linkKubernetesPlugin } from "../../rehearsal/tools/pluginHome.ts";
import { toolPath } from "../../rehearsal/tools/tools.ts";
import { CONTENT, POINTS, type Point } from "./record.ts";

const MAX_RUNS = 5;

export function passed(run: PulumiRun): PulumiRun {
  assert.equal(run.code, 0, run.output.slice(-4000));
  return run;
}

export class ReleasedMigration {
  readonly runDir = cacheDir("runs", `upgrade-${Date.now()}`);
  readonly checkout = checkoutIn(this.runDir);
  kube!: KubeClient;
  stack!: PulumiStack;
  private controller: { stop(): Promise<void> } | undefined;

  /** Installs a new source server, and makes a stack that runs the release `commit`. */
  async begin(commit: string): Promise<void> {
    const { runDir, checkout } = this;
    await up(console.log);
    process.env["KUBECONFIG"] = kubeconfigPath();
    const kube = (this.kube = kubeClient(loadKubeConfig()));
    await installCrds(kube.config);
    this.controller = await startHelmController(kubeconfigPath(), { helm: toolPath("helm") });
    await removeSource({ kube });
    // The first releases cannot take an inventory with the documented token.
    const source = { hook: "once", token: "root", forReleased: true } as const;
    await installSource({ ...CONTENT, ...source, log: console.log, kube });
    mkdirSync(runDir, { recursive: true, mode: 0o700 });
    await makePlatformCheckout(checkout, { hook: "once" });
    const options = { delivery: "flux", method: "migrate", flux: false, sops: false, tls: false } as const;
    // A release that does not know the key git.patch commits to the base, which no other cluster reads here.
    const git = {
      checkout,
      push: false,
      networkPolicy: RAFT_POLICY_FILE,
      replicaFloor: REPLICA_FLOOR_FILE,
      helmRelease: HELM_RELEASE_FILE,
      variables: VARIABLES_FILE,
    };
    const config = {
      ...(await stackConfig({ ...options, ...CONTENT }, runDir, checkout, [], console.log)),
      git,
    };
    this.stack = new PulumiStack({ runDir, kubeconfig: kubeconfigPath(), config, log: console.log });
    this.stack.useProgram(unpackRelease(commit, join(runDir, "released")));
  }

  /** Runs the release up to a point. Within a stage, the run is killed there. */
  async reach(point: Point): Promise<void> {
    const where = POINTS[point];
    await this.stack.select(where.stage);
    if (!("failpoint" in where)) return void passed(await this.runRelease());
    const { code, output } = await this.runRelease({ [FAILPOINT]: where.failpoint });
    const acted = await this.stepsWith("act");
    const seen = { failed: code !== 0, stop: acted.includes("stop"), unseal: acted.includes("unseal-0") };
    assert.deepEqual(seen, { failed: true, stop: true, unseal: false }, output.slice(-4000));
    await this.stack.cancel();
  }

  /**
   * Runs `pulumi up` with the release. On a busy machine, Node 26 fails some requests of releases up to 1.5.0 before it sends
   * them (see `isReset`), so a run that ends that way is repeated, as its user would do.
   */
  async runRelease(env: NodeJS.ProcessEnv = {}): Promise<PulumiRun> {
    for (let attempt = 1; ; attempt++) {
      const run = await this.stack.startUp(env).done;
      if (run.code === 0 || attempt === MAX_RUNS || !run.output.includes("(socket hang up)")) return run;
    }
  }

  /** Returns the step of each such entry in the journal. */
  async stepsWith(kind: "act" | "done"): Promise<string[]> {
    const entries = currentEntries(await readJournal(this.kube, SOURCE_NAMESPACE));
    return entries.filter(({ beat }) => beat === kind).map(({ step }) => step);
  }

  async end(): Promise<void> {
    await this.controller?.stop();
  }
}

/** Unpacks the files of a release, and installs the packages of its own lock file and the plugin that they ask for. */
function unpackRelease(commit: string, folder: string): string {
  mkdirSync(folder);
  const input = execFileSync("git", ["archive", commit], { cwd: PROJECT_ROOT, maxBuffer: 1 << 28 });
  execFileSync("tar", ["-x", "-C", folder], { input });
  execFileSync("npm", ["ci", "--ignore-scripts", "--include=dev", "--loglevel=error"], {
    cwd: folder,
    timeout: 600_000,
  });
  const { dependencies } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
  linkKubernetesPlugin(dependencies["@pulumi/kubernetes"]);
  return folder;
}
