// A user of Argo CD: a server that the real Argo CD has installed, a client that writes all the time, and a
// project with the installed package. The official chart is taken from OPENBAO_CHART; without it, the stand-in.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { appendFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { STAGE_EXIT } from "../../../components/cli/stage/stageRun.ts";
import { kubeClient, loadKubeConfig, type KubeClient } from "../../../components/cluster/kubeClient.ts";
import { PROJECT_ROOT } from "../../../components/config/projectRoot.ts";
import {
  refresh,
  SERVER_APPLICATION,
  SYNC_POLICY,
  waitForApplication,
} from "../../../rehearsal/argoCd/applications.ts";
import { chartApplier, type ChartApplier } from "../../../rehearsal/argoCd/chartApplier.ts";
import { kubeconfigPath, up } from "../../../rehearsal/cluster/cluster.ts";
import { withServer } from "../../../rehearsal/cluster/servers.ts";
import { readLoadLog, startLoad, type RunningLoad } from "../../../rehearsal/load/clientLoad.ts";
import { verifyAcknowledged } from "../../../rehearsal/load/verifyAcknowledged.ts";
import { APPLICATIONS } from "../../../rehearsal/objects/gitOps.ts";
import { REHEARSAL_LABEL } from "../../../components/run/evidence/rehearsalLabel.ts";
import { SOURCE_NAMESPACE } from "../../../rehearsal/objects/namespaces.ts";
import { parseOptions } from "../../../rehearsal/options/parseOptions.ts";
import type { PulumiRun } from "../../../rehearsal/pulumi/pulumiStack.ts";
import { installSource, removeSource } from "../../../rehearsal/source/install.ts";
import { checkoutIn, makePlatformCheckout } from "../../../rehearsal/source/platformCheckout.ts";
import { sourceParts } from "../../../rehearsal/source/sourceParts.ts";
import { readSourceRootToken } from "../../../rehearsal/source/tokens.ts";
import type { Application } from "../../../rehearsal/standins/argoCd/argoCd.ts";
import { installCrds } from "../../../rehearsal/standins/crds/installCrds.ts";
import { startHelmController } from "../../../rehearsal/standins/helmController/start.ts";
import { cacheDir } from "../../../rehearsal/tools/cache.ts";
import { isolatedGitEnv } from "../../../rehearsal/tools/isolatedGit.ts";
import { pulumiEnv, toolPath } from "../../../rehearsal/tools/tools.ts";
import { downloadEnv } from "../../quickStart.ts";

const CHART = process.env["OPENBAO_CHART"];
const OPTIONS = parseOptions(["--delivery", "argocd", ...(CHART === undefined ? [] : ["--chart", CHART])]);
const VARIANT = { delivery: "argocd", hook: OPTIONS.hook } as const;

export class ArgoCdUser {
  /** Holds the project, the Git repository, Argo CD's logs, and each command's output in screen.log. */
  readonly folder = cacheDir("runs", `e2e-argo-cd-${randomUUID()}`);
  readonly project = join(this.folder, "project");
  readonly checkout = checkoutIn(this.folder);
  kube!: KubeClient;
  applier!: ChartApplier;
  load!: RunningLoad;

  async setUp(): Promise<void> {
    mkdirSync(this.project, { recursive: true, mode: 0o700 });
    await up(console.log);
    process.env["KUBECONFIG"] = kubeconfigPath();
    const kube = (this.kube = kubeClient(loadKubeConfig()));
    // An earlier test can have left a HelmRelease, which only a running helm-controller uninstalls.
    await installCrds(kube.config);
    const controller = await startHelmController(kubeconfigPath(), { helm: toolPath("helm") });
    await removeSource({ kube }).finally(() => controller.stop());
    await makePlatformCheckout(this.checkout, VARIANT);
    const { chart } = sourceParts(OPTIONS, this.folder);
    const parts = { chart, checkout: this.checkout, runDir: this.folder, log: console.log };
    this.applier = await chartApplier(kube, OPTIONS, parts);
    assert.equal(this.applier.argoCd, "real");
    await installSource({ ...VARIANT, keys: 20, kube, apply: this.applier.apply, log: console.log });
    const where = { cwd: this.project, env: { ...process.env, ...downloadEnv() } };
    const npm = (...words: string[]) => execFileSync("npm", words, { ...where, encoding: "utf8" });
    writeFileSync(join(this.project, "package.json"), "{}");
    npm("install", "--prefer-offline", "--no-audit", `./${npm("pack", "--silent", PROJECT_ROOT).trim()}`);
    this.load = await startLoad(this.folder, { kube, intervalMs: 250 });
    // A production stack refuses a namespace that is labelled as a rehearsal.
    await kube.mergePatch(`/api/v1/namespaces/${SOURCE_NAMESPACE}`, {
      metadata: { labels: { [REHEARSAL_LABEL]: null } },
    });
  }

  async tearDown(): Promise<void> {
    await this.applier?.stop();
    await removeSource({ kube: this.kube });
  }

  /** Runs a command of the installed package. */
  cli(...words: string[]): Promise<PulumiRun> {
    return this.run("npx", "openbao-raft-migration", ...words);
  }

  async configure(values: Record<string, string>): Promise<void> {
    const words = Object.entries(values).flatMap(([key, value]) => ["--plaintext", `${key}=${value}`]);
    const { code, output } = await this.run(
      "pulumi",
      "config",
      "set-all",
      "--stack",
      "prod",
      "--path",
      ...words,
    );
    assert.equal(code, 0, output);
  }

  /** Sets what `init` cannot know: the client's path changes all the time, and there is no second cluster. */
  completeConfig(): Promise<void> {
    return this.configure({
      "inventory.volatile[0]": "secret/load/",
      "waivers[0].check": "rehearsal-evidence",
      "waivers[0].reason": "no second cluster",
      "waivers[0].expires": new Date(Date.now() + 86_400_000).toISOString().slice(0, 10),
    });
  }

  /** Selects a stage and runs it, or only previews it with `--json`. */
  async stage(stage: string, exitCode: number = STAGE_EXIT.done, flag = "--yes"): Promise<PulumiRun> {
    await this.configure({ stage });
    const run = await this.cli("stage", "prod", stage, flag);
    assert.equal(run.code, exitCode, run.output);
    return run;
  }

  /** Commits these values on top of the server's own. Without them, it commits the server's own values. */
  commit(values?: Record<string, unknown>): Promise<void> {
    return this.applier.apply(VARIANT, values);
  }

  /**
   * Stands in for the Sync button, because the rehearsal does not run Argo CD's API server. It makes the same check and
   * the same change as that server's function SetAppOperation.
   */
  async pressSync(username: string): Promise<"accepted" | "refused"> {
    if ((await this.application()).operation !== undefined) return "refused";
    const operation = {
      initiatedBy: { username },
      sync: { prune: true, syncOptions: SYNC_POLICY.syncOptions },
    };
    await this.endOperation({ operation, status: { operationState: null } });
    return "accepted";
  }

  /** Makes the change that the button Terminate makes. */
  pressTerminate(): Promise<void> {
    return this.endOperation({ status: { operationState: { phase: "Terminating" } } });
  }

  application(): Promise<Application> {
    return refresh(this.kube, SERVER_APPLICATION);
  }

  async patchApplication(patch: object): Promise<void> {
    await this.kube.mergePatch(`${APPLICATIONS}/${SERVER_APPLICATION}`, patch);
  }

  private async endOperation(patch: object): Promise<void> {
    await this.patchApplication(patch);
    await waitForApplication(
      this.kube,
      { name: SERVER_APPLICATION },
      "to end its operation",
      (seen) => !seen.operation,
    );
  }

  async assertNoWriteIsLost(): Promise<void> {
    const [token, load] = [await readSourceRootToken(this.kube), readLoadLog(this.load.file)];
    const found = await withServer(this.kube, OPTIONS, (bao) => verifyAcknowledged(bao, token, load));
    console.log(`${found.checked} acknowledged writes were checked`);
    assert.ok(found.checked > 0);
    assert.deepEqual([...found.lost, ...found.wrong], []);
  }

  async run(program: string, ...words: string[]): Promise<PulumiRun> {
    const env = {
      ...isolatedGitEnv(),
      ...pulumiEnv(),
      PULUMI_BACKEND_URL: `file://${this.folder}`,
      PULUMI_CONFIG_PASSPHRASE: "example",
    };
    const started = Date.now();
    const child = spawn(program, words, { cwd: this.project, env, stdio: ["ignore", "pipe", "pipe"] });
    const screen = join(this.folder, "screen.log");
    appendFileSync(screen, `\n$ ${program} ${words.join(" ")}\n`);
    let output = "";
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding("utf8").on("data", (text: string) => {
        output += text;
        appendFileSync(screen, text);
      });
    const [code] = (await once(child, "close")) as [number | null];
    return { code: code ?? -1, output, seconds: (Date.now() - started) / 1000 };
  }
}
