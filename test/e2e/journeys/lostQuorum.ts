// After stage land, servers lose their volumes, and a user follows the manual with the names that `status` prints. Each
// test continues where the one before it ended. The official chart is taken from OPENBAO_CHART; without it, the stand-in.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdirSync, readdirSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { promisify } from "node:util";
import { kubeClient, loadKubeConfig, type KubeClient } from "../../../components/cluster/kubeClient.ts";
import type { KubeObject } from "../../../components/cluster/kubeObject.ts";
import { listAt, at } from "../../../components/cluster/fields.ts";
import { PROJECT_ROOT } from "../../../components/config/projectRoot.ts";
import { runHelm } from "../../../components/release/helm/runHelm.ts";
import { REHEARSAL_LABEL } from "../../../components/run/evidence/rehearsalLabel.ts";
import { until } from "../../../components/run/until.ts";
import { kubeconfigPath, up } from "../../../rehearsal/cluster/cluster.ts";
import { openBaoInPod } from "../../../rehearsal/cluster/servers.ts";
import { OPENBAO_VERSION } from "../../../rehearsal/objects/names.ts";
import { setReclaimPolicy } from "../../../rehearsal/objects/namespaces.ts";
import { PulumiStack } from "../../../rehearsal/pulumi/pulumiStack.ts";
import { baoSession, type BaoSession } from "../../../rehearsal/source/baoSession.ts";
import { cacheDir } from "../../../rehearsal/tools/cache.ts";
import { clientBinaries, ensureTools, toolPath } from "../../../rehearsal/tools/tools.ts";
import { commandsOf } from "../../support/newUser/documentedCommands.ts";
import { fileStorageChart } from "../../support/onCluster/fileStorageChart.ts";
import {
  BESIDE_THE_REHEARSAL,
  fillWithKeySecret,
  removeProduction,
} from "../../support/onCluster/productionServer.ts";

const WAIT_SECONDS = 300;
const PAGE = "lost-quorum.md";
const STATUS = "1. Prove that the other servers have no data";
const UNSEAL = "5. Unseal, and check the voters";
/** Lets the manual's `npx openbao-raft-migration` run this checkout. An older Node can lie beside kubectl on PATH. */
const NPX = 'npx() { shift; "$NODE" "$LAUNCH" "$@"; }';

export function lostQuorum(): void {
  const runDir = cacheDir("runs", `lost-quorum-${Date.now()}`);
  const namespace = `quorum-${randomBytes(2).toString("hex")}`;
  let kube: KubeClient;
  let project: string;
  let token: string;
  let lastWrite: { readonly word: string };

  async function shell(script: string): Promise<string> {
    const env = {
      ...process.env,
      NODE: process.execPath,
      LAUNCH: join(PROJECT_ROOT, "components/cli/launch.cjs"),
    };
    const options = { cwd: project, env, timeout: 2 * WAIT_SECONDS * 1000 };
    return (await promisify(execFile)("sh", ["-c", `${NPX}\n${script}`], options)).stdout;
  }

  const kubectl = (...args: string[]) => promisify(execFile)("kubectl", ["-n", namespace, ...args]);

  async function asRoot<T>(ordinal: number, work: (root: BaoSession) => Promise<T>): Promise<T> {
    const bao = openBaoInPod(kube, { namespace, release: "openbao" }, `openbao-${ordinal}`);
    return work(baoSession(bao, token)).finally(() => bao.close());
  }

  /** Writes a secret, and destroys these servers' volumes as soon as every server's log has that write. */
  async function writeAndLose(...ordinals: number[]): Promise<void> {
    lastWrite = { word: randomBytes(8).toString("hex") };
    await setReclaimPolicy(kube, namespace, "Delete");
    await asRoot(0, (root) => root.call("PUT", "shop/late", lastWrite));
    await until("the write to reach every server", WAIT_SECONDS, async () => {
      const replies = [0, 1, 2].map((n) => asRoot(n, (root) => root.reply("GET", "sys/leader")));
      const ends = (await Promise.all(replies)).map(({ body }) => at(body, "raft_committed_index"));
      return new Set(ends).size === 1 ? { value: true } : { seen: ends.join() };
    });
    await kubectl("delete", "pvc", ...ordinals.map((n) => `data-openbao-${n}`), "--wait=false");
  }

  const deletePods = (...ordinals: number[]) =>
    kubectl("delete", "pod", ...ordinals.map((n) => `openbao-${n}`), "--grace-period=1");

  /** Repeats `status` until its text matches, and returns the assignments of variables that it has printed. */
  function variablesOfStatus(text: RegExp): Promise<string> {
    return until<string>(`the status to match ${text.source}`, WAIT_SECONDS, async () => {
      const screen = await shell(`exec 2>&1\n${commandsOf(PAGE, STATUS)} true`);
      const value = screen.match(/^ {2}[A-Z]+=.*\n/gm)?.join("") ?? "";
      return text.test(screen.replace(/\s+/g, " ")) ? { value } : { seen: screen };
    });
  }

  async function recoverFrom(ordinal: number): Promise<void> {
    const pod = `openbao-${ordinal}`;
    const variables = await variablesOfStatus(new RegExp(`the quorum is lost.* SURVIVOR=${pod} `));
    const follow = (heading: string) => shell(variables + commandsOf(PAGE, heading));
    const [, copy = ""] = /^The copy is in (.+)$/m.exec(await follow("2. Copy the store")) ?? [];
    assert.deepEqual(readdirSync(join(project, copy), { recursive: true }).sort(), [
      "raft",
      "raft/raft.db",
      "vault.db",
    ]);
    await follow("3. Make the survivor the only voter");
    await follow("4. Restart the servers");
    await follow(UNSEAL);
  }

  async function assertRecovered(): Promise<void> {
    await until("three voters", WAIT_SECONDS, async () => {
      const raft = await asRoot(0, (root) => root.call("GET", "sys/storage/raft/configuration"));
      const voters = listAt(raft, "config", "servers").filter((one) => at(one, "voter") === true);
      return voters.length === 3 ? { value: true } : { seen: JSON.stringify(raft) };
    });
    for (const n of [0, 1, 2])
      assert.deepEqual(await asRoot(n, (root) => root.call("GET", "shop/late")), lastWrite);
    await variablesOfStatus(/OpenBao is available\..* 3 of 3 servers are working/);
  }

  before(async () => {
    await ensureTools(console.log, clientBinaries);
    await up(console.log);
    mkdirSync(runDir, { recursive: true, mode: 0o700 });
    console.log(`The logs are in ${runDir}`);
    process.env["KUBECONFIG"] = kubeconfigPath();
    const tools = [toolPath("helm"), toolPath("kubectl")].map(dirname);
    process.env["PATH"] = [...tools, process.env["PATH"]].join(delimiter);
    kube = kubeClient(loadKubeConfig());
    const metadata = { name: namespace, labels: { [REHEARSAL_LABEL]: "true" } };
    await kube.create<KubeObject>("/api/v1/namespaces", { metadata });
    const source = fileStorageChart(runDir);
    const chart = join(source.chart.charts, "openbao");
    const server = {
      ...source.server,
      ...BESIDE_THE_REHEARSAL,
      image: { tag: OPENBAO_VERSION, pullPolicy: "IfNotPresent" },
      dataStorage: { size: "1Gi" },
      // The audit volumes keep each pod on its node, so that an empty server never takes the survivor's.
      auditStorage: { enabled: true, size: "1Gi" },
    };
    const args = ["install", "openbao", chart, "--namespace", namespace, "--values", "-"];
    await runHelm(args, { injector: { enabled: false }, server }, WAIT_SECONDS * 1000);
    [, token = ""] = (await fillWithKeySecret(kube, namespace, randomBytes(12).toString("hex"))).secrets;
    const config = { namespace, delivery: "helm" };
    const options = { runDir, kubeconfig: kubeconfigPath(), stack: "prod", config, log: console.log };
    const stack = new PulumiStack(options);
    project = stack.workspace;
    await stack.select("land");
    const { code, output } = await stack.up();
    assert.equal(code, 0, output.slice(-6000));
  });

  after(() => removeProduction(kube, namespace));

  it("recovers from the first server's volume, with the last write and three voters", async () => {
    await writeAndLose(1, 2);
    await deletePods(1, 2);
    await recoverFrom(0);
    await assertRecovered();
  });

  it("recovers from the last server's volume, while an empty first server keeps its pod from starting", async () => {
    await writeAndLose(0, 1);
    await deletePods(0, 1, 2);
    const variables = await variablesOfStatus(/the quorum is probably lost.* HELD=2 /);
    await shell(variables + commandsOf(PAGE, "Start the pods that Kubernetes holds back"));
    await assert.rejects(shell(commandsOf(PAGE, UNSEAL)), /the quorum is lost/);
    await recoverFrom(2);
    await assertRecovered();
  });
}
